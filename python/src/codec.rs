//! Freezes Python objects into trees, and thaws trees into new Python objects.
//!
//! A [`Tree`] is an immutable copy of an object, which the engines can compare and hash without
//! Python. The built-in types are handled here. Any other object is *reduced* by
//! `_freezing/objects.py` to the name of its class and a content, and is *restored* from those.
//!
//! A thawed object must behave like the one that was frozen. Two things could break that:
//!
//! - A tree cannot say that two of its parts are one object. So a state in which a mutable object
//!   occurs twice, or which holds one that all processes share, is refused as `Aliased`.
//! - A tree forgets the order of sets, and of dicts unless their *holder* (the attribute that they
//!   are in) keeps it. So thawing lets `_freezing/orders.py` put a *watched* container in the place
//!   of each, which reports if code reads its order.

use pyo3::exceptions::PyException;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple};
use pyo3::{IntoPyObjectExt, create_exception, intern};
use quorate::kernel::{Process, Value};
use rustc_hash::FxHashSet;

use crate::tree::{Class, Kind, Tree};

create_exception!(_core, Aliased, PyException, "A mutable object, the argument, occurs twice.");
create_exception!(_core, TooDeep, PyException, "An object is nested too deeply, or in itself.");

/// The holder of all that is in no attribute, such as a message. See `_freezing/orders.py`.
pub(crate) const MESSAGES: &str = "";

/// The holder that stands for all, as in `_freezing/orders.py`.
const EVERY_HOLDER: &str = "*";

/// Returns true if a text has the `HIDDEN` of `_api/ballots.py` or of `_api/instants.py`, which a
/// handler gets in the place of a number.
fn hides_number(text: &str) -> bool {
    text.contains('<') && (text.contains("<ballot>") || text.contains("<instant>"))
}

/// The greatest depth of a tree.
const DEPTH_MAX: usize = 200;

/// The number of processes and of values whose Python objects are made in advance.
const CACHED: u16 = 64;

/// A frozen value, as Python holds it.
#[pyclass(frozen, eq, ord, hash, module = "quorate._core")]
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Frozen(pub(crate) Tree);

#[pymethods]
impl Frozen {
    /// Returns what stands for a class in its frozen objects. It thaws to `key`.
    #[staticmethod]
    #[expect(clippy::needless_pass_by_value, reason = "PyO3 extracts owned lists")]
    fn of_class(key: &str, fields: Vec<String>, members: Vec<String>) -> Self {
        Self(Tree::Class(Class::new(key, &fields, &members).into()))
    }

    /// Returns the children. Those of a dict are its keys and values in turn.
    fn parts(&self) -> Vec<Self> {
        self.0.children().iter().cloned().map(Self).collect()
    }

    /// See [`Tree::with_plain_ints`].
    fn with_plain_ints(&self) -> Self {
        Self(self.0.with_plain_ints())
    }

    /// Returns true if an `Instant` is among its parts, at any depth.
    fn has_instants(&self) -> bool {
        self.0.summary().has_instants
    }

    /// See [`Tree::join`].
    fn join(&self, partner: &Self) -> Option<Self> {
        self.0.join(&partner.0).map(Self)
    }
}

/// A subclass of `int`, with its first instances.
struct IntClass {
    class: Py<PyAny>,
    instances: Vec<Py<PyAny>>,
}

impl IntClass {
    fn new(class: Bound<'_, PyAny>) -> PyResult<Self> {
        let instances = (0..CACHED).map(|number| Ok(class.call1((number,))?.unbind()));
        Ok(Self { instances: instances.collect::<PyResult<_>>()?, class: class.unbind() })
    }

    fn instance<'py>(&self, py: Python<'py>, number: u16) -> PyResult<Bound<'py, PyAny>> {
        match self.instances.get(usize::from(number)) {
            Some(instance) => Ok(instance.bind(py).clone()),
            None => self.class.bind(py).call1((number,)),
        }
    }
}

/// Converts between Python objects and trees.
#[pyclass(frozen, module = "quorate._core")]
pub(crate) struct Codec {
    process: IntClass,
    value: IntClass,
    /// The class `Ballot`, and the function that makes one of its key.
    ballots: (Py<PyAny>, Py<PyAny>),
    /// The class `Instant`, and the function that makes one of its variable and its ticks.
    instants: (Py<PyAny>, Py<PyAny>),
    /// The watched subclasses of `set` and `frozenset`, and the class `Record`.
    containers: [Py<PyAny>; 3],
    /// The holders whose dicts keep their order of insertion.
    #[pyo3(get)]
    ordered: Py<PySet>,
    /// Maps an object, and whether order is kept, to its class's name, its content, and whether
    /// it is mutable.
    reduce: Py<PyAny>,
    /// Maps a class's name and a content to an object.
    restore: Py<PyAny>,
    /// The addresses of the mutable objects that all processes share.
    shared: FxHashSet<usize>,
}

/// The state of one walk over Python objects.
struct Freezer<'c, 'py> {
    codec: &'c Codec,
    /// The addresses of the mutable objects met so far, or `None` if they may occur twice.
    seen: Option<FxHashSet<usize>>,
    /// The objects met so far. They are kept, so that no address is used again.
    visited: Vec<Bound<'py, PyAny>>,
    /// Whether the dicts of the present holder keep their order.
    keeps_order: bool,
    keeps_every_order: bool,
}

impl<'c, 'py> Freezer<'c, 'py> {
    fn new(py: Python<'py>, codec: &'c Codec, is_state: bool) -> PyResult<Self> {
        // Whatever is outside of every attribute belongs to the messages.
        let ordered = codec.ordered.bind(py);
        let keeps_every_order = ordered.contains(intern!(py, EVERY_HOLDER))?;
        let keeps_order = keeps_every_order || ordered.contains(MESSAGES)?;
        let seen = if is_state { Some(FxHashSet::default()) } else { None };
        Ok(Self { codec, seen, visited: Vec::new(), keeps_order, keeps_every_order })
    }

    /// Freezes attributes by name. Each of them is the holder of the dicts within it.
    fn record(&mut self, record: &Bound<'py, PyDict>, depth: usize) -> PyResult<Tree> {
        let outer_keeps_order = self.keeps_order;
        let mut children = Vec::new();
        for (name, value) in record {
            self.keeps_order =
                self.keeps_every_order || self.codec.ordered.bind(record.py()).contains(&name)?;
            children.push(self.freeze(&name, depth + 1)?);
            children.push(self.freeze(&value, depth + 1)?);
        }

        self.keeps_order = outer_keeps_order;
        Ok(Tree::node(Kind::Record, children))
    }

    /// Fails if a mutable object of a state has been met before, or is shared by all processes.
    fn note_mutable(&mut self, object: &Bound<'py, PyAny>) -> PyResult<()> {
        let Some(seen) = &mut self.seen else { return Ok(()) };

        let address = object.as_ptr() as usize;
        if self.codec.shared.contains(&address) || !seen.insert(address) {
            return Err(Aliased::new_err((object.clone().unbind(),)));
        }
        Ok(())
    }

    /// Freezes the items of a container. The limit on depth also ends an object that contains
    /// itself.
    fn node(
        &mut self,
        kind: Kind,
        children: impl Iterator<Item = Bound<'py, PyAny>>,
        depth: usize,
    ) -> PyResult<Tree> {
        if depth >= DEPTH_MAX {
            return Err(TooDeep::new_err(()));
        }
        let children = children.map(|child| self.freeze(&child, depth + 1));
        Ok(Tree::node(kind, children.collect::<PyResult<_>>()?))
    }

    /// Freezes any object.
    ///
    /// Only exact types are recognised, because a subclass may behave differently. What is not
    /// recognised goes to `_freezing/objects.py`, as does a value that no leaf can hold, such as a
    /// huge `int`.
    fn freeze(&mut self, object: &Bound<'py, PyAny>, depth: usize) -> PyResult<Tree> {
        let Codec {
            process,
            value,
            ballots: (ballot, _),
            instants: (instant, _),
            containers: [set, frozenset, record],
            ..
        } = self.codec;
        let is = |class: &Py<PyAny>| object.get_type_ptr().cast() == class.as_ptr();
        // Copying a watched set does not count as reading its order.
        let members = || -> PyResult<_> {
            let copy = object.py().get_type::<PySet>().call1((object,))?;
            Ok(copy.cast_into::<PySet>()?.into_iter())
        };
        self.visited.push(object.clone());

        if object.is_none() {
            return Ok(Tree::None);
        } else if let Ok(text) = object.cast_exact::<PyString>() {
            if let Ok(text) = text.to_str()
                && !hides_number(text)
            {
                return Ok(Tree::Text(text.into()));
            }
        } else if let Ok(truth) = object.cast_exact::<PyBool>() {
            return Ok(Tree::Bool(truth.is_true()));
        } else if is(&process.class) {
            return Ok(Tree::Process(Process(object.extract()?)));
        } else if is(&value.class) {
            return Ok(Tree::Value(Value(object.extract()?)));
        } else if is(ballot) {
            return Ok(Tree::Ballot(
                object.getattr(intern!(object.py(), "_quorate_key"))?.extract()?,
            ));
        } else if object.is_exact_instance_of::<PyInt>() {
            if let Ok(number) = object.extract() {
                return Ok(Tree::Int(number));
            }
        } else if let Ok(number) = object.cast_exact::<PyFloat>() {
            if !number.value().is_nan() {
                return Ok(Tree::Float(number.value().to_bits()));
            }
        } else if let Ok(tuple) = object.cast_exact::<PyTuple>() {
            return self.node(Kind::Tuple, tuple.iter(), depth);
        } else if let Ok(dict) = object.cast_exact::<PyDict>() {
            self.note_mutable(object)?;
            let kind = if self.keeps_order { Kind::OrderedDict } else { Kind::Dict };
            return self.node(kind, dict.iter().flat_map(<[_; 2]>::from), depth);
        } else if is(record) {
            return self.record(object.cast()?, depth);
        } else if let Ok(list) = object.cast_exact::<PyList>() {
            self.note_mutable(object)?;
            return self.node(Kind::List, list.iter(), depth);
        } else if object.is_exact_instance_of::<PySet>() || is(set) {
            self.note_mutable(object)?;
            return self.node(Kind::Set, members()?, depth);
        } else if object.is_exact_instance_of::<PyFrozenSet>() || is(frozenset) {
            return self.node(Kind::FrozenSet, members()?, depth);
        } else if is(instant) {
            let key = object.getattr(intern!(object.py(), "_quorate_key"))?;
            return key.extract().map(|(variable, ticks)| Tree::Instant(variable, ticks));
        } else if let Ok(frozen) = object.cast_exact::<Frozen>() {
            return Ok(frozen.get().0.clone());
        }

        self.reduce(object, depth)
    }

    /// Freezes an object that `_freezing/objects.py` takes apart. That raises an error if it
    /// cannot.
    fn reduce(&mut self, object: &Bound<'py, PyAny>, depth: usize) -> PyResult<Tree> {
        let reduced = self.codec.reduce.bind(object.py()).call1((object, self.keeps_order))?;
        let (name, content, is_mutable): (Bound<'_, PyAny>, Bound<'_, PyAny>, bool) =
            reduced.extract()?;
        if is_mutable {
            self.note_mutable(object)?;
        }

        // Without the name of a class, the content stands for the object.
        if name.is_none() {
            return self.freeze(&content, depth);
        }
        self.node(Kind::Object, [name, content].into_iter(), depth)
    }
}

/// Returns true if the original of a container may have had another order than its tree.
fn has_unknown_order(kind: Kind, tree: &Tree) -> bool {
    match kind {
        // Even a small set counts, because items that a handler adds have no known place in it.
        Kind::Set | Kind::FrozenSet | Kind::UnorderedTuple | Kind::UnorderedList => true,
        Kind::Dict => tree.entries().len() > 1,
        Kind::Tuple | Kind::List | Kind::Record | Kind::OrderedDict | Kind::Object => false,
    }
}

/// The state of one call of `thaw`.
struct Thawer<'c, 'py> {
    codec: &'c Codec,
    py: Python<'py>,
    /// Maps a container whose order is unknown, and its holder, to the one that takes its place.
    arrange: Option<Bound<'py, PyAny>>,
}

impl<'py> Thawer<'_, 'py> {
    /// Makes a new object of a tree that is within the attribute `holder`.
    fn thaw(&self, tree: &Tree, holder: &str) -> PyResult<Bound<'py, PyAny>> {
        let Self { codec, py, .. } = *self;
        match tree {
            Tree::None => Ok(py.None().into_bound(py)),
            Tree::Bool(truth) => truth.into_bound_py_any(py),
            Tree::Int(number) => number.into_bound_py_any(py),
            Tree::Process(process) => codec.process.instance(py, process.0),
            Tree::Value(value) => codec.value.instance(py, value.0),
            Tree::Ballot(key) => codec.ballots.1.bind(py).call1((key,)),
            Tree::Instant(variable, ticks) => codec.instants.1.bind(py).call1((variable, ticks)),
            Tree::Float(bits) => f64::from_bits(*bits).into_bound_py_any(py),
            Tree::Text(_) | Tree::Class(_) => Ok(PyString::intern(py, tree.text()).into_any()),
            Tree::Node(node) => {
                let object = self.container(node.kind(), tree, holder)?;
                match &self.arrange {
                    Some(arrange) if has_unknown_order(node.kind(), tree) => {
                        arrange.call1((object, holder))
                    }
                    _ => Ok(object),
                }
            }
        }
    }

    /// Makes the container or the instance for a tree with children, in the order of those.
    fn container(&self, kind: Kind, tree: &Tree, holder: &str) -> PyResult<Bound<'py, PyAny>> {
        let Self { codec, py, .. } = *self;
        let children = || {
            let thawed = tree.children().iter().map(|child| self.thaw(child, holder));
            thawed.collect::<PyResult<Vec<_>>>()
        };
        Ok(match kind {
            Kind::Tuple | Kind::UnorderedTuple => PyTuple::new(py, children()?)?.into_any(),
            Kind::List | Kind::UnorderedList => PyList::new(py, children()?)?.into_any(),
            Kind::Set => PySet::new(py, children()?)?.into_any(),
            Kind::FrozenSet => PyFrozenSet::new(py, children()?)?.into_any(),
            Kind::Object => codec.restore.bind(py).call1(PyTuple::new(py, children()?)?)?,
            Kind::Record | Kind::Dict | Kind::OrderedDict => {
                let dict = PyDict::new(py);
                for [key, value] in tree.entries() {
                    let holder = if kind == Kind::Record { key.text() } else { holder };
                    dict.set_item(self.thaw(key, holder)?, self.thaw(value, holder)?)?;
                }
                dict.into_any()
            }
        })
    }
}

#[pymethods]
impl Codec {
    #[new]
    fn new(
        ints: [Bound<'_, PyAny>; 2],
        ballots: (Py<PyAny>, Py<PyAny>),
        instants: (Py<PyAny>, Py<PyAny>),
        containers: [Py<PyAny>; 3],
        reduce: Py<PyAny>,
        restore: Py<PyAny>,
        shared: Vec<usize>,
    ) -> PyResult<Self> {
        let ordered = PySet::empty(ints[0].py())?.unbind();
        let [process_class, value_class] = ints;
        let process = IntClass::new(process_class)?;
        let value = IntClass::new(value_class)?;
        let shared = shared.into_iter().collect();
        Ok(Self { process, value, ballots, instants, containers, ordered, reduce, restore, shared })
    }

    /// Freezes `object`. If it `is_state`, no mutable object may occur twice or be shared.
    #[pyo3(signature = (object, is_state = false))]
    fn freeze(&self, object: &Bound<'_, PyAny>, is_state: bool) -> PyResult<Frozen> {
        Freezer::new(object.py(), self, is_state)?.freeze(object, 0).map(Frozen)
    }

    /// Returns `object` and all that it holds, up to the first part that cannot be frozen.
    fn walk<'py>(&self, object: &Bound<'py, PyAny>) -> PyResult<Vec<Bound<'py, PyAny>>> {
        let mut freezer = Freezer::new(object.py(), self, false)?;
        match freezer.freeze(object, 0) {
            // What is no `Exception`, such as the cancellation of a handler, must get through.
            Err(error) if !error.is_instance_of::<PyException>(object.py()) => Err(error),
            _ => Ok(freezer.visited),
        }
    }

    /// Makes a new object. `arrange` maps each container whose order is unknown, and its holder,
    /// to the container that takes its place.
    #[pyo3(signature = (frozen, arrange = None))]
    fn thaw<'py>(
        &self,
        py: Python<'py>,
        frozen: &Frozen,
        arrange: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Bound<'py, PyAny>> {
        Thawer { codec: self, py, arrange }.thaw(&frozen.0, MESSAGES)
    }
}

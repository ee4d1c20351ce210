//! Freezes Python objects into trees, and thaws trees into new Python objects.
//!
//! The built-in types are handled here. For all others the package's `_objects.py` is called.

use pyo3::exceptions::PyException;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple};
use pyo3::{IntoPyObjectExt, create_exception};
use quorate::kernel::{Process, Value};
use rustc_hash::FxHashSet;

use crate::tree::{Kind, Tree};

create_exception!(_core, Aliased, PyException, "A mutable object, the argument, occurs twice.");
create_exception!(_core, TooDeep, PyException, "An object is nested too deeply, or in itself.");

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
    /// Returns the length of the longest dictionary below the first `levels` levels.
    fn longest_dict(&self, levels: usize) -> usize {
        fn longest(tree: &Tree, levels: usize) -> usize {
            let counts = levels == 0 && tree.kind() == Some(Kind::Dict);
            let below =
                tree.children().iter().map(|child| longest(child, levels.saturating_sub(1)));
            below.fold(if counts { tree.entries().len() } else { 0 }, usize::max)
        }
        longest(&self.0, levels)
    }

    /// Returns true if the two differ at most in the subclasses of their integers.
    fn equals_as_ints(&self, other: &Self) -> bool {
        self.0.with_plain_ints() == other.0.with_plain_ints()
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
    /// The subclasses of `set` and `frozenset` that iterate backwards.
    reversed_sets: [Py<PyAny>; 2],
    /// Maps an object to its class's name, its content, and whether it is mutable.
    reduce: Py<PyAny>,
    /// Maps a class's name and a content to an object.
    restore: Py<PyAny>,
    /// The addresses of the mutable objects that all processes share.
    shared: FxHashSet<usize>,
}

/// The state of one call of `freeze`.
struct Freezer<'c, 'py> {
    codec: &'c Codec,
    /// The addresses of the mutable objects met so far, or `None` if they may occur twice.
    seen: Option<FxHashSet<usize>>,
    /// Temporary objects are kept, so that no address is used again.
    temporaries: Vec<Bound<'py, PyAny>>,
}

impl<'py> Freezer<'_, 'py> {
    fn note_mutable(&mut self, object: &Bound<'py, PyAny>) -> PyResult<()> {
        let address = object.as_ptr() as usize;
        let is_shared = self.codec.shared.contains(&address);
        match self.seen.as_mut().is_some_and(|seen| is_shared || !seen.insert(address)) {
            true => Err(Aliased::new_err((object.clone().unbind(),))),
            false => Ok(()),
        }
    }

    fn node(
        &mut self,
        kind: Kind,
        children: impl Iterator<Item = Bound<'py, PyAny>>,
        depth: usize,
    ) -> PyResult<Tree> {
        if depth == DEPTH_MAX {
            return Err(TooDeep::new_err(()));
        }
        let children = children.map(|child| self.freeze(&child, depth + 1));
        Ok(Tree::node(kind, children.collect::<PyResult<_>>()?))
    }

    fn freeze(&mut self, object: &Bound<'py, PyAny>, depth: usize) -> PyResult<Tree> {
        let Codec { process, value, reversed_sets: [set, frozenset], .. } = self.codec;
        let is = |class: &Py<PyAny>| object.get_type_ptr().cast() == class.as_ptr();
        let members = || object.try_iter()?.collect::<PyResult<Vec<_>>>().map(Vec::into_iter);
        if object.is_none() {
            return Ok(Tree::None);
        } else if let Ok(text) = object.cast_exact::<PyString>() {
            if let Ok(text) = text.to_str() {
                return Ok(Tree::Text(text.into()));
            }
        } else if let Ok(truth) = object.cast_exact::<PyBool>() {
            return Ok(Tree::Bool(truth.is_true()));
        } else if is(&process.class) {
            return Ok(Tree::Process(Process(object.extract()?)));
        } else if is(&value.class) {
            return Ok(Tree::Value(Value(object.extract()?)));
        } else if object.is_exact_instance_of::<PyInt>() {
            if let Ok(number) = object.extract() {
                return Ok(Tree::Int(number));
            }
        } else if let Ok(tuple) = object.cast_exact::<PyTuple>() {
            return self.node(Kind::Tuple, tuple.iter(), depth);
        } else if let Ok(dict) = object.cast_exact::<PyDict>() {
            self.note_mutable(object)?;
            return self.node(Kind::Dict, dict.iter().flat_map(<[_; 2]>::from), depth);
        } else if let Ok(list) = object.cast_exact::<PyList>() {
            self.note_mutable(object)?;
            return self.node(Kind::List, list.iter(), depth);
        } else if object.is_exact_instance_of::<PySet>() || is(set) {
            self.note_mutable(object)?;
            return self.node(Kind::Set, members()?, depth);
        } else if object.is_exact_instance_of::<PyFrozenSet>() || is(frozenset) {
            return self.node(Kind::FrozenSet, members()?, depth);
        } else if let Ok(frozen) = object.cast_exact::<Frozen>() {
            return Ok(frozen.get().0.clone());
        }
        let reduced = self.codec.reduce.bind(object.py()).call1((object,))?;
        let (name, content, is_mutable): (Bound<'_, PyAny>, Bound<'_, PyAny>, bool) =
            reduced.extract()?;
        if is_mutable {
            self.note_mutable(object)?;
        }
        self.temporaries.push(reduced);
        match name.is_none() {
            true => self.freeze(&content, depth),
            false => self.node(Kind::Object, [name, content].into_iter(), depth),
        }
    }
}

impl Codec {
    fn object<'py>(&self, py: Python<'py>, tree: &Tree, order: i32) -> PyResult<Bound<'py, PyAny>> {
        let children = || {
            let all = tree.children().iter().map(|child| self.object(py, child, order));
            all.collect::<PyResult<Vec<_>>>()
        };
        let [set, frozenset] = &self.reversed_sets;
        match (tree, tree.kind()) {
            (Tree::Bool(truth), _) => truth.into_bound_py_any(py),
            (Tree::Int(number), _) => number.into_bound_py_any(py),
            (Tree::Process(process), _) => self.process.instance(py, process.0),
            (Tree::Value(value), _) => self.value.instance(py, value.0),
            (Tree::Text(text), _) => Ok(PyString::intern(py, text).into_any()),
            (_, None) => Ok(py.None().into_bound(py)),
            (_, Some(Kind::Tuple)) => Ok(PyTuple::new(py, children()?)?.into_any()),
            (_, Some(Kind::List)) => Ok(PyList::new(py, children()?)?.into_any()),
            (_, Some(Kind::Set)) if order < 0 => set.bind(py).call1((children()?,)),
            (_, Some(Kind::Set)) => Ok(PySet::new(py, children()?)?.into_any()),
            (_, Some(Kind::FrozenSet)) if order < 0 => frozenset.bind(py).call1((children()?,)),
            (_, Some(Kind::FrozenSet)) => Ok(PyFrozenSet::new(py, children()?)?.into_any()),
            (_, Some(Kind::Object)) => self.restore.bind(py).call1(PyTuple::new(py, children()?)?),
            (_, Some(Kind::Dict)) => {
                let (dict, entries) = (PyDict::new(py), tree.entries());
                for at in 0..entries.len() {
                    let rotated = usize::try_from(order).map(|by| (at + by) % entries.len());
                    let [key, value] = &entries[rotated.unwrap_or(entries.len() - 1 - at)];
                    dict.set_item(self.object(py, key, order)?, self.object(py, value, order)?)?;
                }
                Ok(dict.into_any())
            }
        }
    }
}

#[pymethods]
impl Codec {
    #[new]
    fn new(
        ints: [Bound<'_, PyAny>; 2],
        reversed_sets: [Py<PyAny>; 2],
        reduce: Py<PyAny>,
        restore: Py<PyAny>,
        shared: Vec<usize>,
    ) -> PyResult<Self> {
        let [process, value] = ints.map(IntClass::new);
        let (process, value, shared) = (process?, value?, shared.into_iter().collect());
        Ok(Self { process, value, reversed_sets, reduce, restore, shared })
    }

    /// Freezes `object`. If it `is_state`, no mutable object may occur twice or be shared.
    #[pyo3(signature = (object, is_state = false))]
    fn freeze(&self, object: &Bound<'_, PyAny>, is_state: bool) -> PyResult<Frozen> {
        let seen = is_state.then(FxHashSet::default);
        Freezer { codec: self, seen, temporaries: Vec::new() }.freeze(object, 0).map(Frozen)
    }

    /// Makes a new object. A positive `order` rotates its dictionaries by that many entries. With a
    /// negative one, they and its sets iterate backwards.
    #[pyo3(signature = (frozen, order = 0))]
    fn thaw<'py>(
        &self,
        py: Python<'py>,
        frozen: &Frozen,
        order: i32,
    ) -> PyResult<Bound<'py, PyAny>> {
        self.object(py, &frozen.0, order)
    }
}

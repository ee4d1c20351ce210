//! `#[derive(Data)]`: implements every trait that engines need for a protocol's states, messages
//! and records.
//!
//! Use it through `quorate::prelude` or `quorate_kernel`. The documentation and an example are at
//! the trait `quorate_kernel::Data`.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, format_ident, quote};
use syn::{DeriveInput, Error, Fields, Ident, Member, Type, parse_macro_input};

/// The names of the derived traits, any of which `#[data(except(..))]` can exclude from the
/// derivation.
const TRAITS: [&str; 10] =
    ["Eq", "Ord", "Hash", "Debug", "Bits", "Fields", "Reflect", "Renamed", "Coded", "Message"];

/// Derives equality, order, hash, display, renaming, bits and encoding: see the trait `Data`.
#[proc_macro_derive(Data, attributes(data))]
pub fn in_kernel(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let derived = derive(&parse_macro_input!(input), &quote!(::quorate_kernel), &TRAITS);
    derived.unwrap_or_else(Error::into_compile_error).into()
}

/// Derives only `Debug` and `Reflect`, for a type that has its other traits from elsewhere. It
/// takes `#[data(notation)]` as `Data` does.
#[proc_macro_derive(Reflect, attributes(data))]
pub fn reflect(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let derived =
        derive(&parse_macro_input!(input), &quote!(::quorate_kernel), &["Debug", "Reflect"]);
    derived.unwrap_or_else(Error::into_compile_error).into()
}

/// Derives equality, order, hash, display, renaming, bits and encoding: see the trait `Data`.
///
/// This form names the traits through the crate `quorate`, the only one that its users depend on.
#[proc_macro_derive(DataInQuorate, attributes(data))]
pub fn in_quorate(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let derived = derive(&parse_macro_input!(input), &quote!(::quorate::kernel), &TRAITS);
    derived.unwrap_or_else(Error::into_compile_error).into()
}

/// A variant of an enum, or a struct as its only variant.
struct VariantOrStruct<'a> {
    name: String,
    path: TokenStream,
    fields: &'a Fields,
}

impl VariantOrStruct<'_> {
    /// Returns one identifier per field, numbered after `prefix`: the variables that
    /// [`VariantOrStruct::pattern`] binds.
    fn variables(&self, prefix: &str) -> Vec<Ident> {
        (0..self.fields.len()).map(|at| format_ident!("__{prefix}{at}")).collect()
    }

    /// Generates a `match` pattern for this struct or variant that binds each field to a variable.
    fn pattern(&self, prefix: &str) -> TokenStream {
        let (path, members, variables) =
            (&self.path, self.fields.members(), self.variables(prefix));
        quote!(#path { #(#members: #variables),* })
    }

    /// Returns the display name of each field: its identifier without `r#`, or its index.
    fn field_names(&self) -> Vec<String> {
        let name = |member| match member {
            Member::Named(name) => name.to_string().trim_start_matches("r#").into(),
            Member::Unnamed(position) => position.index.to_string(),
        };
        self.fields.members().map(name).collect()
    }

    /// Returns the index, the name and the type of each field that is neither a `PhantomData` nor a
    /// `MutantState`. The name of a positional field is empty.
    fn shown_fields(&self) -> impl Iterator<Item = (usize, String, &Type)> {
        let is_hidden = |ty: &Type| {
            let Type::Path(ty) = ty else { return false };
            let name = ty.path.segments.last().map(|last| &last.ident);
            name.is_some_and(|name| name == "PhantomData" || name == "MutantState")
        };
        let all = self.fields.iter().zip(self.field_names()).enumerate();
        all.filter(move |(_, (field, _))| !is_hidden(&field.ty)).map(|(index, (field, name))| {
            (index, if field.ident.is_some() { name } else { String::new() }, &field.ty)
        })
    }
}

/// The struct or enum to which `#[derive(Data)]` is applied, with its variants.
struct DeriveTarget<'a> {
    input: &'a DeriveInput,
    variants: Vec<VariantOrStruct<'a>>,
    kernel: &'a TokenStream,
    /// Whether the type has `#[data(notation)]`.
    has_notation: bool,
}

fn derive(input: &DeriveInput, kernel: &TokenStream, traits: &[&str]) -> syn::Result<TokenStream> {
    let variants = match &input.data {
        syn::Data::Struct(data) => {
            vec![VariantOrStruct {
                name: input.ident.to_string(),
                path: quote!(Self),
                fields: &data.fields,
            }]
        }
        syn::Data::Enum(data) if !data.variants.is_empty() => (data.variants.iter())
            .map(|syn::Variant { ident, fields, .. }| VariantOrStruct {
                name: ident.to_string(),
                path: quote!(Self::#ident),
                fields,
            })
            .collect(),
        _ => return Err(Error::new_spanned(&input.ident, "Data needs a struct, or a variant")),
    };
    let (except, has_notation) = read_attributes(input)?;
    let target = DeriveTarget { input, variants, kernel, has_notation };
    let all = [
        target.eq(),
        target.ord(),
        target.hash(),
        target.debug(),
        target.bits(),
        target.fields(),
        target.reflect(),
        target.renamed(),
        target.coded(),
        target.message(),
    ];
    let is_wanted = |name| traits.contains(name) && !except.contains(name);
    Ok(TRAITS.iter().zip(all).filter(|(name, _)| is_wanted(*name)).map(|(_, code)| code).collect())
}

/// Returns the traits that `#[data(except(..))]` excludes from the derivation, and whether the type
/// has `#[data(notation)]`.
fn read_attributes(input: &DeriveInput) -> syn::Result<(Vec<&'static str>, bool)> {
    let (mut all, mut has_notation) = (Vec::new(), false);
    for attribute in input.attrs.iter().filter(|one| one.path().is_ident("data")) {
        attribute.parse_nested_meta(|list| {
            if list.path.is_ident("notation") {
                has_notation = true;
                return Ok(());
            } else if !list.path.is_ident("except") {
                return Err(list.error("write #[data(except(Bits, Message))] or #[data(notation)]"));
            }
            list.parse_nested_meta(|one| {
                let known = TRAITS.iter().find(|name| one.path.is_ident(name));
                all.push(*known.ok_or_else(|| one.error(format!("take {}", TRAITS.join(", "))))?);
                Ok(())
            })
        })?;
    }
    Ok((all, has_notation))
}

/// Returns true if any identifier in `tokens`, at any depth, satisfies `is_wanted`.
fn mentions(tokens: TokenStream, is_wanted: &dyn Fn(&Ident) -> bool) -> bool {
    tokens.into_iter().any(|token| match token {
        TokenTree::Ident(name) => is_wanted(&name),
        TokenTree::Group(group) => mentions(group.stream(), is_wanted),
        _ => false,
    })
}

impl DeriveTarget<'_> {
    /// Returns `where` bounds that require trait `name` of each field type that mentions a type
    /// parameter.
    ///
    /// A bound on a field that contains the type itself would be cyclic. For such a field, the type
    /// parameters must instead implement all that a message needs.
    fn bounds(&self, name: &TokenStream) -> TokenStream {
        let parameters = || self.input.generics.type_params();
        let is_parameter = |name: &Ident| parameters().any(|one| one.ident == *name);
        let is_own = |name: &Ident| *name == self.input.ident || name == "Self";
        let types = self.variants.iter().flat_map(|one| one.fields);
        let (recursive, plain): (Vec<_>, Vec<_>) = types
            .map(|field| field.ty.to_token_stream())
            .partition(|ty| mentions(ty.clone(), &is_own));
        let plain = plain.into_iter().filter(|ty| mentions(ty.clone(), &is_parameter));
        let direct = parameters().filter(|_| !recursive.is_empty()).map(|one| &one.ident);
        let all = self.message_bounds();
        quote!(#(#plain: #name,)* #(#direct: #all,)*)
    }

    fn message_bounds(&self) -> TokenStream {
        let kernel = self.kernel;
        quote!(#kernel::Data + ::core::cmp::Ord + #kernel::Bits + #kernel::Coded + #kernel::Reflect)
    }

    /// Generates an impl of trait `name`, bounded on the fields implementing it too.
    fn implement(&self, name: &TokenStream, body: &TokenStream) -> TokenStream {
        self.implement_where(name, &self.bounds(name), body)
    }

    fn implement_where(
        &self,
        name: &TokenStream,
        bounds: &TokenStream,
        body: &TokenStream,
    ) -> TokenStream {
        let (parameters, arguments, clause) = self.input.generics.split_for_impl();
        let (ty, own) = (&self.input.ident, clause.iter().flat_map(|clause| &clause.predicates));
        quote! {
            #[automatically_derived]
            #[allow(private_bounds)]
            impl #parameters #name for #ty #arguments where #(#own,)* #bounds { #body }
        }
    }

    /// Generates a `match self`. `arm` builds each arm from the variant, its index and its field
    /// bindings.
    fn match_self(
        &self,
        arm: impl Fn(&VariantOrStruct<'_>, u64, &[Ident]) -> TokenStream,
    ) -> TokenStream {
        let patterns = self.variants.iter().map(|one| one.pattern("a"));
        let arms = self.variants.iter().zip(0..).map(|(one, at)| arm(one, at, &one.variables("a")));
        quote!(match self { #(#patterns => { #arms })* })
    }

    /// Generates a `match (self, other)` with one arm per variant and one for differing variants.
    fn match_pair(
        &self,
        same: impl Fn(&[Ident], &[Ident]) -> TokenStream,
        different: &TokenStream,
    ) -> TokenStream {
        let arms = self.variants.iter().map(|one| {
            let (a, b) = (one.pattern("a"), one.pattern("b"));
            let body = same(&one.variables("a"), &one.variables("b"));
            quote!((#a, #b) => #body,)
        });
        let rest = (self.variants.len() > 1).then(|| quote!(_ => #different));
        quote!(match (self, other) { #(#arms)* #rest })
    }

    fn is_enum(&self) -> bool {
        matches!(self.input.data, syn::Data::Enum(_))
    }

    fn eq(&self) -> TokenStream {
        let body = self.match_pair(|a, b| quote!(true #(&& *#a == *#b)*), &quote!(false));
        let body = quote!(#[inline] fn eq(&self, other: &Self) -> bool { #body });
        let partial = self.implement(&quote!(::core::cmp::PartialEq), &body);
        [partial, self.implement(&quote!(::core::cmp::Eq), &quote!())].into_iter().collect()
    }

    fn ord(&self) -> TokenStream {
        let (ord, ordering) = (quote!(::core::cmp::Ord), quote!(::core::cmp::Ordering));
        let (paths, numbers) = (self.variants.iter().map(|one| &one.path), 0..self.variants.len());
        let different = quote!({
            let number = |one: &Self| match one { #(#paths { .. } => #numbers,)* };
            #ord::cmp(&number(self), &number(other))
        });
        let same = |a: &[_], b: &[_]| quote!(#ordering::Equal #(.then_with(|| #ord::cmp(#a, #b)))*);
        let body = self.match_pair(same, &different);
        let total = quote!(#[inline] fn cmp(&self, other: &Self) -> #ordering { #body });
        let partial = quote! {
            #[inline]
            fn partial_cmp(&self, other: &Self) -> ::core::option::Option<#ordering> {
                ::core::option::Option::Some(#ord::cmp(self, other))
            }
        };
        let bounds = self.bounds(&ord);
        let partial = self.implement_where(&quote!(::core::cmp::PartialOrd), &bounds, &partial);
        [partial, self.implement(&ord, &total)].into_iter().collect()
    }

    fn hash(&self) -> TokenStream {
        let hash = quote!(::core::hash::Hash);
        let variant = quote!(#hash::hash(&::core::mem::discriminant(self), state););
        let variant = self.is_enum().then_some(variant);
        let body = self.match_self(|_, _, fields| quote!(#(#hash::hash(#fields, state);)*));
        let body = quote! {
            #[inline]
            fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) { #variant #body }
        };
        self.implement(&hash, &body)
    }

    fn debug(&self) -> TokenStream {
        let body = self.match_self(|variant, _, fields| {
            let (name, names) = (&variant.name, variant.field_names());
            match variant.fields {
                Fields::Unnamed(_) => quote!(out.debug_tuple(#name)#(.field(#fields))*.finish()),
                _ => quote!(out.debug_struct(#name)#(.field(#names, #fields))*.finish()),
            }
        });
        let (kernel, fmt) = (self.kernel, quote!(::core::fmt));
        let (body, bounds) = match self.has_notation {
            true => (
                quote!(#fmt::Debug::fmt(&#kernel::Notation::notation(self), out)),
                quote!(Self: #kernel::Notation),
            ),
            false => (body, self.bounds(&quote!(#fmt::Debug))),
        };
        let body = quote!(fn fmt(&self, out: &mut #fmt::Formatter<'_>) -> #fmt::Result { #body });
        self.implement_where(&quote!(#fmt::Debug), &bounds, &body)
    }

    fn reflect(&self) -> TokenStream {
        let kernel = self.kernel;
        let to_term = self.match_self(|variant, _, variables| {
            let fields = variant.shown_fields().map(|(index, name, _)| {
                let variable = &variables[index];
                quote!((#name, #variable))
            });
            let name = &variant.name;
            quote!(#kernel::Term::of_fields(#name, &[#(#fields),*], form))
        });
        let variants = self.variants.iter().map(|variant| {
            let fields = variant
                .shown_fields()
                .map(|(_, name, ty)| quote!((#name, <#ty as #kernel::Reflect>::data_type)));
            let name = &variant.name;
            quote!(#kernel::Variant { name: #name, fields: &[#(#fields),*] })
        });
        let (name, is_enum) = (self.input.ident.to_string(), self.is_enum());
        let mut bounds = self.bounds(&quote!(#kernel::Reflect));
        let (mut notation, mut read) = (quote!(), quote!(::core::option::Option::None));
        if self.has_notation {
            bounds.extend(quote!(Self: #kernel::Notation));
            notation = quote! {
                if form == #kernel::Form::Shown { return #kernel::Notation::notation(self); }
            };
            read = quote!(::core::option::Option::Some(|text| {
                <Self as #kernel::Notation>::read(text).map(|data| #kernel::Term::exact(&data))
            }));
        }
        let body = quote! {
            fn to_term(&self, form: #kernel::Form) -> #kernel::Term { #notation #to_term }
            fn data_type() -> #kernel::DataType {
                let variants: &[#kernel::Variant] = const { &[#(#variants),*] };
                #kernel::DataType::Named(
                    #kernel::NamedType { name: #name, is_enum: #is_enum, variants, read: #read }
                )
            }
        };
        self.implement_where(&quote!(#kernel::Reflect), &bounds, &body)
    }

    fn bits(&self) -> TokenStream {
        let kernel = self.kernel;
        let width =
            self.match_self(|_, _, fields| quote!(0 #(+ #kernel::Bits::bits(#fields, domain))*));
        let flip = self.match_self(|_, _, fields| {
            quote!(#(
                let width = #kernel::Bits::bits(#fields, domain);
                if bit < width {
                    return #kernel::Bits::flip(#fields, bit, domain);
                }
                let bit = bit - width;
            )*)
        });
        let body = quote! {
            fn bits(&self, domain: #kernel::Domain) -> u32 { #width }
            fn flip(&mut self, bit: u32, domain: #kernel::Domain) { #flip }
        };
        self.implement(&quote!(#kernel::Bits), &body)
    }

    fn fields(&self) -> TokenStream {
        let kernel = self.kernel;
        let body = self.match_self(|variant, _, variables| {
            let names = variant.field_names();
            let shown = variant.shown_fields().map(|(at, ..)| (&names[at], &variables[at]));
            shown.map(|(name, variable)| quote!(each(#name, #variable);)).collect()
        });
        let body = if self.is_enum() { quote!(each("state", self)) } else { body };
        let single_fields = self.single_fields();
        let body = quote! {
            fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn #kernel::Field)) { #body }
            #single_fields
        };
        let bounds = self.bounds(&quote!(#kernel::Reflect));
        self.implement_where(&quote!(#kernel::Fields), &bounds, &body)
    }

    /// Generates the methods of `Fields` that treat each field of a struct by itself. An enum keeps
    /// their defaults, for which it is one field.
    fn single_fields(&self) -> TokenStream {
        if self.is_enum() {
            return TokenStream::new();
        }

        let names = self.variants[0].field_names();
        let members = self.variants[0].fields.members();
        let indices = 0..names.len();
        quote! {
            fn field_names() -> &'static [&'static str] { &[#(#names),*] }

            #[allow(unused_variables)]
            fn swap_field(&mut self, other: &mut Self, index: usize) {
                #(if index == #indices {
                    ::core::mem::swap(&mut self.#members, &mut other.#members);
                })*
            }
        }
    }

    fn renamed(&self) -> TokenStream {
        let kernel = self.kernel;
        let body =
            self.match_self(|_, _, fields| quote!(#(#kernel::Renamed::rename(#fields, by);)*));
        let body = quote!(fn rename(&mut self, by: &#kernel::Renaming) { #body });
        self.implement(&quote!(#kernel::Renamed), &body)
    }

    fn coded(&self) -> TokenStream {
        let (kernel, result) = (self.kernel, quote!(::core::result::Result));
        let encode = self.match_self(|_, at, fields| {
            let variant = self.is_enum().then(|| quote!(to.number(#at);));
            quote!(#variant #(#kernel::Coded::encode(#fields, to);)*)
        });
        let variant = if self.is_enum() { quote!(from.number()?) } else { quote!(0) };
        let arms =
            self.variants.iter().zip(0_u64..).map(|(VariantOrStruct { path, fields, .. }, at)| {
                let members = fields.members();
                quote!(#at => #result::Ok(#path { #(#members: #kernel::Coded::decode(from)?),* }),)
            });
        let body = quote! {
            fn encode(&self, to: &mut #kernel::Writer<'_>) { #encode }
            fn decode(from: &mut #kernel::Reader<'_>) -> #result<Self, #kernel::DecodeError> {
                match #variant { #(#arms)* _ => #result::Err(#kernel::DecodeError) }
            }
        };
        self.implement(&quote!(#kernel::Coded), &body)
    }

    fn message(&self) -> TokenStream {
        let (kernel, all) = (self.kernel, self.message_bounds());
        let bounds = self.input.generics.params.first().map(|_| quote!(Self: #all));
        let bounds = bounds.unwrap_or_default();
        self.implement_where(&quote!(#kernel::Message), &bounds, &quote!())
    }
}

//! A macro for the structs that an embedder passes on, but doesn't look into.

/// Defines a public struct whose fields only the crate and its tests can reach.
macro_rules! opaque {
    ($(#[$about:meta])* pub struct $name:ident { $($(#[$doc:meta])* $reach:vis $field:ident: $kind:ty,)* }) => {
        #[cfg(not(feature = "internals"))]
        $(#[$about])*
        pub struct $name { $($(#[$doc])* $reach $field: $kind,)* }

        #[cfg(feature = "internals")]
        #[allow(private_interfaces, reason = "the tests use only some of the fields")]
        $(#[$about])*
        pub struct $name { $($(#[$doc])* pub $field: $kind,)* }
    };
}

pub(crate) use opaque;

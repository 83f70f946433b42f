//! A macro for enums with a text for each variant.

/// Defines an enum with a constant `ALL`, a method that returns a variant's text, and `from_word`, which looks up a
/// variant by its text. The identifier before the colon names the method.
macro_rules! text_enum {
    ($word:ident: $(#[$about:meta])* pub enum $name:ident { $($(#[$doc:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$about])*
        pub enum $name { $($(#[$doc])* $variant,)* }

        #[allow(dead_code, reason = "a private enum may need only some of these")]
        impl $name {
            #[cfg_attr(feature = "internals", visibility::make(pub))]
            pub(crate) const ALL: [Self; [$($text),*].len()] = [$(Self::$variant),*];

            #[cfg_attr(feature = "internals", visibility::make(pub))]
            pub(crate) fn $word(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }

            #[cfg_attr(feature = "internals", visibility::make(pub))]
            pub(crate) fn from_word(word: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|variant| variant.$word() == word)
            }
        }
    };
}

pub(crate) use text_enum;

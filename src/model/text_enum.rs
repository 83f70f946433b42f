//! A macro for enums with a text for each variant.

/// Defines an enum with a constant `ALL`, a method that returns the text of a variant, and `from_word`, which finds the
/// variant with a text. The first word is the name of the method.
macro_rules! text_enum {
    ($word:ident: $(#[$about:meta])* pub enum $name:ident { $($(#[$doc:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$about])*
        pub enum $name { $($(#[$doc])* $variant,)* }

        impl $name {
            pub const ALL: [Self; [$($text),*].len()] = [$(Self::$variant),*];

            pub fn $word(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }

            pub fn from_word(word: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|variant| variant.$word() == word)
            }
        }
    };
}

pub(crate) use text_enum;

//! Decodes JSON in which `@` stands for the sample's time, without a copy of it.

use std::cell::Cell;

use serde::de::value::{MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, IntoDeserializer, Visitor};
use serde::{Deserialize, forward_to_deserialize_any};
use serde_json::{Error, Value};

/// A value, and whether it had the time in it.
pub(super) struct Decoded<T> {
    pub value: T,
    pub has_time: bool,
}

pub(super) fn decode<'a, T: Deserialize<'a>>(folded: &'a Value, time: &str) -> Result<Decoded<T>, Error> {
    let time = Time { text: time, is_used: Cell::new(false) };
    let value = T::deserialize(Unfolded { value: folded, time: &time })?;
    Ok(Decoded { value, has_time: time.is_used.get() })
}

struct Time<'a> {
    text: &'a str,
    is_used: Cell<bool>,
}

#[derive(Clone, Copy)]
struct Unfolded<'a> {
    value: &'a Value,
    time: &'a Time<'a>,
}

impl<'a> Unfolded<'a> {
    fn members<'de>(
        self,
        members: &'a serde_json::Map<String, Value>,
    ) -> MapDeserializer<'de, impl Iterator<Item = (&'a str, Self)> + use<'a>, Error> {
        MapDeserializer::new(members.iter().map(move |(key, value)| (key.as_str(), Self { value, ..self })))
    }
}

impl<'de> Deserializer<'de> for Unfolded<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.value {
            Value::Null => visitor.visit_unit(),
            Value::Bool(is_set) => visitor.visit_bool(*is_set),
            Value::Number(number) => number.clone().deserialize_any(visitor),
            Value::String(text) if text == "@" => {
                self.time.is_used.set(true);
                visitor.visit_str(self.time.text)
            }
            Value::String(text) => visitor.visit_str(text.strip_prefix('@').unwrap_or(text)),
            Value::Array(all) => {
                visitor.visit_seq(SeqDeserializer::new(all.iter().map(|value| Self { value, ..self })))
            }
            Value::Object(members) => visitor.visit_map(self.members(members)),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        match self.value {
            Value::String(variant) => visitor.visit_enum(variant.as_str().into_deserializer()),
            Value::Object(members) => visitor.visit_enum(MapAccessDeserializer::new(self.members(members))),
            _ => Err(serde::de::Error::custom("this isn't a variant")),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple
        tuple_struct map struct identifier
    }
}

impl IntoDeserializer<'_, Error> for Unfolded<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

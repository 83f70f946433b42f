//! Keys in effect: the defaults, changed by the configuration file.

use super::keys::{Action, Binding, KEYS, Key, Scope};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keymap(Vec<Binding>);

impl Default for Keymap {
    fn default() -> Self {
        Self(KEYS.to_vec())
    }
}

impl Keymap {
    /// Replaces the default keys of the actions in `changes`, and unbinds the new keys from other actions. That keeps a
    /// configuration file valid when a new release adds default keys.
    ///
    /// Fails if two changed actions share a key, or a key isn't allowed for its action.
    pub fn with_changes(changes: Vec<(Action, Vec<Key>)>) -> Result<Self, String> {
        let mut map = Self::default();
        let (mut changed, mut others): (Vec<_>, Vec<_>) =
            map.0.iter_mut().partition(|b| changes.iter().any(|(action, _)| *action == b.action));
        for (action, keys) in changes {
            let Some(binding) = changed.iter_mut().find(|b| b.action == action) else { continue };
            for other in others.iter_mut().filter(|other| can_conflict(other, binding)) {
                other.keys = other.keys.iter().filter(|key| !keys.contains(key)).copied().collect();
            }
            binding.keys = keys.into();
        }
        map.check()?;
        Ok(map)
    }

    fn check(&self) -> Result<(), String> {
        for binding in &self.0 {
            let name = binding.action.name();
            let others =
                || self.0.iter().filter(|b| b.action != binding.action && can_conflict(b, binding));
            for key in binding.keys.iter() {
                if let Some(other) = others().find(|b| b.keys.contains(key)) {
                    let other = other.action.name();
                    return Err(format!(
                        "{key} is bound to both {name} and {other}; choose another key for one of them"
                    ));
                }
                if *key == Key::Ctrl('c') && binding.action != Action::Quit {
                    return Err(format!("Ctrl-C always quits; choose another key for {name}"));
                }
                if binding.action.is_dangerous() && matches!(key, Key::Char(c) if !c.is_uppercase()) {
                    return Err(format!(
                        "{key} can't run {name}: its key must be upper case, to prevent accidents"
                    ));
                }
            }
        }
        Ok(())
    }

    pub fn iter(&self) -> impl Iterator<Item = &Binding> {
        self.0.iter()
    }

    pub fn binding(&self, action: Action) -> Option<&Binding> {
        self.0.iter().find(|b| b.action == action)
    }

    /// The first key of an action as text, empty if it has none.
    pub fn key_text(&self, action: Action) -> String {
        self.binding(action).and_then(|b| b.keys.first()).map(Key::to_string).unwrap_or_default()
    }

    /// The action of `key` in the scopes that `offered` accepts.
    pub fn lookup(&self, key: Key, offered: impl Fn(Scope) -> bool) -> Option<Action> {
        let bound = |b: &&Binding| b.keys.contains(&key) && offered(b.scope);
        let replay = self.0.iter().filter(|b| b.scope == Scope::Replay).find(bound);
        replay.or_else(|| self.0.iter().find(bound)).map(|b| b.action)
    }
}

/// Replay keys take precedence, so a replay binding can only conflict with another replay binding.
fn can_conflict(a: &Binding, b: &Binding) -> bool {
    (a.scope == Scope::Replay) == (b.scope == Scope::Replay)
}

//! The terminal emulator through which tests read the dashboard.

use crate::program::emulator::Emulator;

#[test]
fn only_whole_frames_are_shown_and_none_is_missed() {
    let mut emulator = Emulator::new(20, 2);
    emulator.process(b"prompt");
    assert_eq!(emulator.take_frames(), [""; 0]);
    for piece in ["\x1b[?20", "26h\x1b[2J\x1b[H", "first", "\x1b[?2026"] {
        emulator.process(piece.as_bytes());
        assert_eq!(emulator.screen().contents(), "prompt");
    }
    emulator.process(b"l\x1b[?2026h\x1b[Hsecond\x1b[?2026l\x1b[?2026h\x1b[Hhalf");
    assert_eq!(emulator.screen().contents(), "second");
    assert_eq!(emulator.take_frames(), ["first", "second"]);
}

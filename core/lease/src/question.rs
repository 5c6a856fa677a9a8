//! One question to a DNS server, and what its answer says. Pure.

use crate::fence_status::{FenceStatus, Wording};

/// Length of a packet's header.
const HEADER: usize = 12;

/// A question for a name that nobody has asked for before. Every name below the one that is asked has the same records,
/// so the answer comes from the zone itself: no cache on the way can have an older one, however long it keeps them.
#[derive(Clone, Debug)]
pub struct Question {
    wording: Wording,
    packet: Vec<u8>,
}

impl Question {
    /// For the records of one type, at a name below `name`. `random` makes it the only one of its kind, and its answer one
    /// that nobody can guess.
    pub fn new(name: &str, wording: Wording, random: [u8; 10]) -> Self {
        let [first, second, rest @ ..] = random;
        // Recursion is wanted; one question.
        let mut packet = vec![first, second, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        let unique = format!("{:016x}", u64::from_be_bytes(rest));
        for label in [unique.as_str()].into_iter().chain(name.split('.')) {
            packet.push(u8::try_from(label.len()).unwrap_or(u8::MAX));
            packet.extend(label.bytes());
        }
        // Its end, the type, class IN.
        packet.extend([0, 0, wording.number(), 0, 1]);
        Self { wording, packet }
    }

    /// As it is sent.
    pub fn packet(&self) -> &[u8] {
        &self.packet
    }

    /// What a packet says; none where it is no answer to this question, or the name has neither value: a filter on the
    /// way may have emptied it.
    pub fn read(&self, packet: &[u8]) -> Option<FenceStatus> {
        let (header, rest) = packet.split_at_checked(HEADER)?;
        let (own, question) = self.packet.split_at_checked(HEADER)?;
        let (echo, answers) = rest.split_at_checked(question.len())?;
        let [_, _, flags, code, ..] = header else { return None };
        let is_answer = header.get(..2) == own.get(..2) && flags & 0x80 != 0 && code % 16 == 0;
        if !is_answer || !echo.eq_ignore_ascii_case(question) {
            return None;
        }
        let is_answered = |says: &FenceStatus| {
            let data = self.wording.data(*says);
            answers.windows(data.len()).any(|bytes| bytes == data)
        };
        [FenceStatus::Fenced, FenceStatus::MayStart].into_iter().find(is_answered)
    }
}

#[cfg(test)]
mod tests {
    use super::{FenceStatus, Question, Wording};

    const RANDOM: [u8; 10] = [7, 8, 0, 0, 0, 0, 0, 0, 0, 0xab];

    /// As a server answers: the same id and question, and a record for it.
    fn answer_with(question: &Question, code: u8, number: u8, data: &[u8]) -> Vec<u8> {
        let mut packet = question.packet().to_vec();
        packet[2..8].copy_from_slice(&[0x81, 0x80 | code, 0, 1, 0, 1]);
        packet.extend([0xc0, 12, 0, number, 0, 1, 0, 0, 0, 60, 0]);
        packet.push(u8::try_from(data.len()).unwrap());
        packet.extend(data);
        packet
    }

    fn answer(question: &Question, code: u8, address: [u8; 4]) -> Vec<u8> {
        answer_with(question, code, 1, &address)
    }

    #[test]
    fn only_the_answer_to_this_question_counts() {
        let question = Question::new("honey-start.north.shop.example", Wording::Address, RANDOM);
        assert!(question.packet()[12..].starts_with(b"\x1000000000000000ab\x0bhoney-start\x05north"));
        let says = |packet: &[u8]| question.read(packet);
        assert_eq!(says(&answer(&question, 0, [192, 0, 2, 2])), Some(FenceStatus::MayStart));
        assert_eq!(says(&answer(&question, 0, [192, 0, 2, 1])), Some(FenceStatus::Fenced));
        assert_eq!(says(&answer(&question, 0, [203, 0, 113, 9])), None, "somebody else's address");
        assert_eq!(says(&answer(&question, 3, [192, 0, 2, 2])), None, "there is no such name");
        assert_eq!(says(question.packet()), None, "a question");
        assert_eq!(says(&answer(&question, 0, [192, 0, 2, 2])[..20]), None, "cut off");
        let random = [7, 8, 0, 0, 0, 0, 0, 0, 0, 0];
        let earlier = Question::new("honey-start.north.shop.example", Wording::Address, random);
        assert_eq!(says(&answer(&earlier, 0, [192, 0, 2, 2])), None, "the answer to an earlier one");
    }

    /// As dnsmasq does with `stop-dns-rebind`.
    #[test]
    fn an_answer_that_a_filter_has_emptied_says_nothing_and_a_text_passes_it() {
        let question = |wording| Question::new("honey-start.north.shop.example", wording, RANDOM);
        let (address, text) = (question(Wording::Address), question(Wording::Text));
        let mut emptied = address.packet().to_vec();
        emptied[2..8].copy_from_slice(&[0x81, 0x80, 0, 1, 0, 0]);
        assert_eq!(address.read(&emptied), None);
        assert!(text.packet().ends_with(&[0, 0, 16, 0, 1]));
        let says = |value: &[u8]| text.read(&answer_with(&text, 0, 16, value));
        assert_eq!(says(b"\x0choney=fenced"), Some(FenceStatus::Fenced));
        assert_eq!(says(b"\x0fhoney=may-start"), Some(FenceStatus::MayStart));
        assert_eq!(says(b"\x05other"), None);
    }
}

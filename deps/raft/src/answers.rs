//! When each member last answered this one as its leader. raft-rs knows how much of the log a
//! member has, which says nothing of whether it lives: in an idle group a dead member has it all.

struct Answer {
    id: u64,
    tick: u64,
    after_roll_call: bool,
}

#[derive(Default)]
pub struct Answers {
    term: u64,
    list: Vec<Answer>,
}

impl Answers {
    pub fn note(&mut self, id: u64, term: u64, tick: u64) {
        if term != self.term {
            self.term = term;
            self.list.clear();
        }
        self.list.retain(|a| a.id != id);
        self.list.push(Answer {
            id,
            tick,
            after_roll_call: true,
        });
    }

    pub fn begin_roll_call(&mut self) {
        for answer in &mut self.list {
            answer.after_roll_call = false;
        }
    }

    fn find(&self, id: u64, term: u64) -> Option<&Answer> {
        self.list.iter().find(|a| a.id == id && term == self.term)
    }

    pub fn last_tick(&self, id: u64, term: u64) -> Option<u64> {
        self.find(id, term).map(|a| a.tick)
    }

    pub fn answered_roll_call(&self, id: u64, term: u64) -> bool {
        self.find(id, term).is_some_and(|a| a.after_roll_call)
    }
}

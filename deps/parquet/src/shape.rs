//! Shape: the nesting of a file's schema, by which the entries of leaves become one row of JSON.

use crate::Result;
use crate::leaf::Leaf;
use crate::scalar::put_text;
use parquet::basic::{ConvertedType, LogicalType, Repetition};
use parquet::schema::types::Type;

pub struct Shape {
    level: i16,         // the definition level from which on it is not null
    leaves: Vec<usize>, // all below it
    kind: Kind,
}

enum Kind {
    Value,
    Struct(Vec<(String, Shape)>),
    List(Box<Shape>, i16), // with the repetition level of its further elements
    Map(Box<[Shape; 2]>, i16),
}

/// A list, or a list of lists, that lies in no other list. Its values are those of one leaf.
pub struct PlainList {
    pub path: String,
    pub leaf: usize,
    pub level: i16,
}

#[derive(Clone, Copy, Default)]
struct Levels {
    definition: i16,
    repetition: i16,
}

impl Levels {
    fn of_elements(self) -> Levels {
        Levels {
            definition: self.definition + 1,
            repetition: self.repetition + 1,
        }
    }
}

fn is_repeated(t: &Type) -> bool {
    t.get_basic_info().repetition() == Repetition::REPEATED
}

/// Numbers the leaves in the order of the schema, as the file does.
#[derive(Default)]
struct Builder {
    leaves: usize,
}

impl Builder {
    fn field(&mut self, t: &Type, mut at: Levels) -> Result<Shape> {
        if is_repeated(t) {
            let first = self.leaves;
            let element = self.content(t, at.of_elements())?;
            return Ok(self.shape(first, at, Kind::List(Box::new(element), at.repetition + 1)));
        }
        at.definition += i16::from(t.is_optional());
        self.content(t, at)
    }

    fn content(&mut self, t: &Type, at: Levels) -> Result<Shape> {
        let first = self.leaves;
        if t.is_primitive() {
            self.leaves += 1;
            return Ok(self.shape(first, at, Kind::Value));
        }
        let info = t.get_basic_info();
        if let Some(LogicalType::Variant(_)) = info.logical_type_ref() {
            return Err(format!("the column {} is a variant; cast it to JSON", t.name()).into());
        }
        let inner = at.of_elements();
        let kind = match (info.converted_type(), t.get_fields()) {
            (ConvertedType::LIST, [entry]) if is_repeated(entry) => {
                Kind::List(Box::new(self.element(t, entry, inner)?), inner.repetition)
            }
            (ConvertedType::MAP | ConvertedType::MAP_KEY_VALUE, [entry])
                if is_repeated(entry) && entry.is_group() && entry.get_fields().len() == 2 =>
            {
                let pair = entry.get_fields();
                let pair = [self.field(&pair[0], inner)?, self.field(&pair[1], inner)?];
                Kind::Map(Box::new(pair), inner.repetition)
            }
            (_, fields) => {
                let named = |f: &Type| Ok((f.name().to_owned(), self.field(f, at)?));
                let members: Result<Vec<_>> = fields.iter().map(|f| &**f).map(named).collect();
                Kind::Struct(members?)
            }
        };
        Ok(self.shape(first, at, kind))
    }

    /// In the format's older forms of a list, the repeated entry is itself the element.
    fn element(&mut self, list: &Type, entry: &Type, at: Levels) -> Result<Shape> {
        let is_element = entry.is_primitive()
            || entry.get_fields().len() != 1
            || entry.name() == "array"
            || entry.name() == format!("{}_tuple", list.name());
        match is_element {
            true => self.content(entry, at),
            false => self.field(&entry.get_fields()[0], at),
        }
    }

    fn shape(&self, first_leaf: usize, at: Levels, kind: Kind) -> Shape {
        Shape {
            level: at.definition,
            leaves: (first_leaf..self.leaves).collect(),
            kind,
        }
    }
}

impl Shape {
    pub fn of(schema: &Type) -> Result<Shape> {
        let mut shape = Builder::default().content(schema, Levels::default())?;
        shape.remove(&[]); // A struct may have no members.
        Ok(shape)
    }

    /// Adds the plain lists below a struct. The steps of a path have dots between them.
    pub fn find_lists(&self, prefix: &str, out: &mut Vec<PlainList>) {
        let Kind::Struct(members) = &self.kind else {
            return;
        };
        for (name, member) in members {
            let path = format!("{prefix}{name}");
            member.find_lists(&format!("{path}."), out);
            if matches!(member.list_depth(), Some(1 | 2)) {
                let (leaf, level) = (member.leaves[0], member.level);
                out.push(PlainList { path, leaf, level });
            }
        }
    }

    fn list_depth(&self) -> Option<usize> {
        match &self.kind {
            Kind::Value => Some(0),
            Kind::List(element, _) => Some(element.list_depth()? + 1),
            _ => None,
        }
    }

    /// Removes these leaves, which lie in no list beside others, and the structs that become empty.
    pub fn remove(&mut self, leaves: &[usize]) {
        self.leaves.retain(|leaf| !leaves.contains(leaf));
        if let Kind::Struct(members) = &mut self.kind {
            members.iter_mut().for_each(|(_, m)| m.remove(leaves));
            members.retain(|(_, m)| !m.leaves.is_empty());
        }
    }

    /// Writes the next row as an object, without the columns that are null in it.
    pub fn put_row(&self, leaves: &mut [Leaf], out: &mut String) -> Result<()> {
        let Kind::Struct(columns) = &self.kind else {
            return Err("the file's schema has no columns".into());
        };
        out.push('{');
        for (name, column) in columns {
            match column.is_null(leaves) {
                true => column.skip(leaves),
                false => column.put_member(name, leaves, out)?,
            }
        }
        close(out, '}');
        Ok(())
    }

    fn is_null(&self, leaves: &[Leaf]) -> bool {
        leaves[self.leaves[0]].definition() < self.level
    }

    /// What is null or empty has one entry in each of its leaves.
    fn skip(&self, leaves: &mut [Leaf]) {
        self.leaves.iter().for_each(|leaf| leaves[*leaf].skip());
    }

    fn put_member(&self, name: &str, leaves: &mut [Leaf], out: &mut String) -> Result<()> {
        put_text(out, name);
        out.push(':');
        self.put(leaves, out)?;
        out.push(',');
        Ok(())
    }

    fn put(&self, leaves: &mut [Leaf], out: &mut String) -> Result<()> {
        if self.is_null(leaves) {
            self.skip(leaves);
            out.push_str("null");
            return Ok(());
        }
        match &self.kind {
            Kind::Value => leaves[self.leaves[0]].put(out)?,
            Kind::Struct(members) => {
                out.push('{');
                for (name, member) in members {
                    member.put_member(name, leaves, out)?;
                }
                close(out, '}');
            }
            Kind::List(element, repetition) => {
                out.push('[');
                self.each_element(*repetition, leaves, |leaves| {
                    element.put(leaves, out)?;
                    out.push(',');
                    Ok(())
                })?;
                close(out, ']');
            }
            Kind::Map(pair, repetition) => {
                out.push('{');
                self.each_element(*repetition, leaves, |leaves| {
                    let mut key = String::new();
                    pair[0].put(leaves, &mut key)?;
                    match key.starts_with('"') {
                        true => out.push_str(&key),
                        false => put_text(out, &key),
                    }
                    out.push(':');
                    pair[1].put(leaves, out)?;
                    out.push(',');
                    Ok(())
                })?;
                close(out, '}');
            }
        }
        Ok(())
    }

    fn each_element(
        &self,
        repetition: i16,
        leaves: &mut [Leaf],
        mut put: impl FnMut(&mut [Leaf]) -> Result<()>,
    ) -> Result<()> {
        let first = self.leaves[0];
        if leaves[first].definition() == self.level {
            self.skip(leaves);
            return Ok(());
        }
        put(leaves)?;
        while leaves[first].repetition() == repetition {
            put(leaves)?;
        }
        Ok(())
    }
}

/// Each member and element is written with a comma behind it.
fn close(out: &mut String, bracket: char) {
    if out.ends_with(',') {
        out.pop();
    }
    out.push(bracket);
}

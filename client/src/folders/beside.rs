//! Finds files that have the name of a folder: `a` must not exist beside `a/b`.

/// Finds a file that has the same name as a folder, among names that are given in order. It keeps only the files for which such a folder
/// may still follow, at most one for each character of a name: between `a` and `a/b` there may be any number of names like `a.txt`.
#[derive(Default)]
pub struct Beside {
    files: Vec<String>,
}

impl Beside {
    /// Takes the next name. If it is in a folder that has the name of an earlier file, returns that file.
    pub fn next(&mut self, name: &str) -> Option<String> {
        self.forget_before(name);
        let in_the_way = self.files.iter().find(|file| name[file.len()..].starts_with('/')).cloned();
        if !name.ends_with('/') && self.files.last().is_none_or(|file| file != name) {
            self.files.push(name.to_owned());
        }
        in_the_way
    }

    /// Whether this name, or a later one, may be in a folder that has the name of an earlier file.
    pub fn may_matter(&mut self, name: &str) -> bool {
        self.forget_before(name);
        !self.files.is_empty()
    }

    /// Drops the files whose names are not a prefix of `name`. The names are sorted, so no later name can begin with those files' names
    /// either.
    fn forget_before(&mut self, name: &str) {
        while self.files.last().is_some_and(|file| !name.starts_with(file.as_str())) {
            self.files.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file beside its folder is found even if other names sort between them, folder records included. Nothing else
    /// is found.
    #[test]
    fn found() {
        let found = |names: &[&str]| {
            assert!(names.is_sorted());
            let mut beside = Beside::default();
            names.iter().find_map(|name| beside.next(name))
        };
        assert_eq!(found(&["b/a", "b/a-", "b/a-x", "b/a.txt", "b/a.txt/x"]), Some("b/a.txt".to_owned()));
        assert_eq!(found(&["b/a", "b/a-", "b/a-x/y", "b/a.txt", "b/a/c/d"]), Some("b/a".to_owned()));
        assert_eq!(found(&["b/a", "b/a", "b/a/"]), Some("b/a".to_owned()));
        assert_eq!(found(&["b/a", "b/a-/x", "b/a.x/y", "b/a0", "b/a0x", "b/ab/c", "b/b/", "b/b/a"]), None);
        let mut beside = Beside::default();
        beside.next("b/a");
        assert!(beside.may_matter("b/a-x") && !beside.may_matter("b/b"));
    }
}

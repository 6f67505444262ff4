//! Tables of text.

/// Rows under headings; each column is as wide as its widest cell.
pub struct Table {
    headings: Vec<&'static str>,
    right: Vec<bool>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// No rows yet. A heading that begins with `>` is that of a column of numbers, which are
    /// aligned to the right.
    pub fn new(headings: &[&'static str]) -> Table {
        Table {
            headings: headings.iter().map(|heading| heading.trim_start_matches('>')).collect(),
            right: headings.iter().map(|heading| heading.starts_with('>')).collect(),
            rows: Vec::new(),
        }
    }

    /// Adds a row; cells that are left out are empty.
    pub fn row(&mut self, cells: Vec<String>) {
        self.rows.push(cells);
    }

    /// Headings and rows, a line each; nothing when there are no rows.
    pub fn render(&self) -> String {
        if self.rows.is_empty() {
            return String::new();
        }
        let headings: Vec<String> = self.headings.iter().map(|&text| text.to_owned()).collect();
        let lines = || std::iter::once(&headings).chain(&self.rows);
        let width = |column: usize| {
            let cells = lines().filter_map(|cells| cells.get(column));
            cells.map(|cell| cell.chars().count()).max().unwrap_or_default()
        };
        let widths: Vec<usize> = (0..headings.len()).map(width).collect();
        lines().map(|cells| self.line(cells, &widths)).collect()
    }

    fn line(&self, cells: &[String], widths: &[usize]) -> String {
        let mut line = String::new();
        for (column, &width) in widths.iter().enumerate() {
            let cell = cells.get(column).map(String::as_str).unwrap_or_default();
            let gap = if column == 0 { "" } else { "  " };
            match self.right.get(column) {
                Some(true) => line.push_str(&format!("{gap}{cell:>width$}")),
                _ => line.push_str(&format!("{gap}{cell:<width$}")),
            }
        }
        format!("{}\n", line.trim_end())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_they_must_be() {
        let mut table = Table::new(&["NAME", ">HEIGHT", "STATE"]);
        assert_eq!(table.render(), "");
        table.row(vec!["org1-peer-0".into(), "7".into(), "ready".into()]);
        table.row(vec!["a".into(), "1234567".into()]);
        assert_eq!(
            table.render(),
            "NAME          HEIGHT  STATE\n\
             org1-peer-0        7  ready\n\
             a            1234567\n"
        );
    }
}

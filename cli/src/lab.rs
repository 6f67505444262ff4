//! `weft lab`: the experiments of [`weft_lab`] from the command line.

mod span;

use std::fmt::Display;
use std::path::PathBuf;

use clap::{Args, Subcommand, value_parser};
use serde::Serialize;
use weft_lab::attack::{self, Attack, GIVEN_UP, MOST_BLOCKS, Model};
use weft_lab::estimate::{Point, Report, Sampling};
use weft_lab::forks::{self, Partition};
use weft_lab::generals;
use weft_lab::mine::{self, Mined};
use weft_lab::plot::Figure;
use weft_lab::selfish::{self, Pool};
use weft_lab::share::Share;

use crate::answer::{CommandError, Output, put, save};
use crate::table::Table;
use span::Span;

/// The experiments.
#[derive(Debug, Subcommand)]
pub enum LabCommand {
    /// Mine a block header, and show its 80 bytes.
    Mine {
        /// The block's content.
        #[arg(default_value = "ada pays bob 5")]
        text: String,
        /// The hashes that it takes on average.
        #[arg(long, default_value_t = 65_536, value_name = "HASHES", value_parser = value_parser!(u32).range(2..))]
        difficulty: u32,
    },
    /// Run the proof-of-work engine in the simulator, cut a miner off, and tell what happens.
    Forks {
        /// Keep it cut off until it has confirmed a block of its own.
        #[arg(long)]
        long: bool,
        /// The same seed gives the same story.
        #[arg(long, default_value_t = 1)]
        seed: u64,
    },
    /// Simulate double spending by a secret chain, and compare with Nakamoto's and Rosenfeld's formulas.
    Attack {
        /// The attacker's share of the hash rate: a number, FROM..TO or FROM..TO:STEP. The step is 0.05.
        #[arg(long, default_value = "0.1..0.51", value_name = "RANGE", value_parser = span::shares)]
        share: Span<Share>,
        /// The blocks that the seller waits for, counting the payment's own.
        #[arg(long, default_value = "1..10", value_name = "RANGE", value_parser = span::confirmations)]
        confirmations: Span<u32>,
        /// Runs, seed and plot.
        #[command(flatten)]
        trial: TrialArgs,
    },
    /// Simulate a pool that keeps blocks secret, and compare with Eyal and Sirer's formula.
    Selfish {
        /// The pool's share of the hash rate: a number, FROM..TO or FROM..TO:STEP. The step is 0.05.
        #[arg(long, default_value = "0.1..0.45", value_name = "RANGE", value_parser = span::shares)]
        share: Span<Share>,
        /// The part of the honest miners that build on the pool's block in a tie. The step is 0.5.
        #[arg(long, default_value = "0..1", value_name = "RANGE", value_parser = span::gammas)]
        gamma: Span<f64>,
        /// Runs, seed and plot.
        #[command(flatten)]
        trial: TrialArgs,
    },
    /// Run the BFT engine with traitors in the simulator, and tell what happens.
    Generals {
        /// All generals.
        #[arg(long, default_value_t = 4)]
        generals: u64,
        /// The traitors among them, the commander first.
        #[arg(long, default_value_t = 1)]
        traitors: u64,
        /// The same seed gives the same story.
        #[arg(long, default_value_t = 1)]
        seed: u64,
    },
}

/// What the simulations of attacks share.
#[derive(Debug, Args)]
pub struct TrialArgs {
    /// Runs for each point.
    #[arg(long, default_value_t = 10_000, value_parser = value_parser!(u32).range(100..=10_000_000))]
    runs: u32,
    /// The same seed gives the same numbers.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Also draw a plot into this file.
    #[arg(long, value_name = "FILE.svg")]
    svg: Option<PathBuf>,
}

impl TrialArgs {
    fn sampling(&self) -> Sampling {
        Sampling { runs: self.runs, seed: self.seed }
    }

    fn draw(&self, figure: &Figure) -> Result<(), CommandError> {
        self.svg.as_ref().map_or(Ok(()), |path| save(path, figure.svg()?.as_bytes(), true))
    }
}

/// Carries out an experiment.
///
/// # Errors
/// When it cannot be simulated, or its answer cannot be written.
pub fn run(command: LabCommand, output: Output) -> Result<(), CommandError> {
    match command {
        LabCommand::Mine { text, difficulty } => {
            let mined = mine::mine(text.as_bytes(), difficulty);
            print(&mined, header(&mined), output)
        }
        LabCommand::Forks { long, seed } => {
            let story = forks::tell(if long { Partition::Long } else { Partition::Short }, seed)?;
            print(&story, &story, output)
        }
        LabCommand::Attack { share, confirmations, trial } => {
            let report = attack::simulate(&share.0, &confirmations.0, trial.sampling());
            trial.draw(&attack::figure(&report))?;
            print(&report, attacks(&report), output)
        }
        LabCommand::Selfish { share, gamma, trial } => {
            let report = selfish::simulate(&share.0, &gamma.0, trial.sampling())?;
            trial.draw(&selfish::figure(&report))?;
            print(&report, pools(&report), output)
        }
        LabCommand::Generals { generals, traitors, seed } => {
            let story = generals::tell(generals, traitors, seed)?;
            print(&story, &story, output)
        }
    }
}

fn print(value: &impl Serialize, text: impl Display, output: Output) -> Result<(), CommandError> {
    put(&output.structured(value)?.unwrap_or_else(|| text.to_string()))
}

fn header(mined: &Mined) -> String {
    let Mined { fields, digest, hash, tries, difficulty, .. } = mined;
    let mut table = Table::new(&["FIELD", "BYTES"]);
    for field in fields {
        table.row(vec![field.name.to_owned(), field.bytes.clone()]);
    }
    format!(
        "{}\nfound after {tries} tries; {difficulty} on average\n\
         SHA-256 twice  {digest}\nin reverse     {hash}\n",
        table.render()
    )
}

fn attacks(report: &Report<Attack>) -> String {
    let tables = Model::ALL.map(|model| {
        let mut table = Table::new(&[
            ">SHARE",
            ">CONFIRMATIONS",
            ">FORMULA",
            ">SIMULATED",
            ">95 % FROM",
            ">TO",
            "",
        ]);
        for point in report.points.iter().filter(|point| point.case.model == model) {
            let Attack { share, confirmations, open, .. } = point.case;
            let note = if open > 0 { format!("{open} open") } else { String::new() };
            table.row(row(share, confirmations, point, &note));
        }
        format!("{}: the attack succeeds\n{}\n", model.title(), table.render())
    });
    let open = match report.points.iter().any(|point| point.case.open > 0) {
        true => format!(
            "Open races had no winner after {MOST_BLOCKS} blocks: they count as lost, but as won in TO.\n"
        ),
        false => String::new(),
    };
    format!(
        "{}{}Giving up hopeless races hides at most {:.4} %, which TO includes.\n{open}",
        tables.concat(),
        verdict(report),
        GIVEN_UP * 100.0
    )
}

fn pools(report: &Report<Pool>) -> String {
    let mut table =
        Table::new(&[">SHARE", ">GAMMA", ">FORMULA", ">SIMULATED", ">95 % FROM", ">TO", ""]);
    for point in &report.points {
        let Pool { share, gamma } = point.case;
        let note = if point.estimate.low > share.get() { "pays" } else { "" };
        table.row(row(share, gamma, point, note));
    }
    format!(
        "Selfish mining (Eyal and Sirer 2014): the pool's part of the final chain\n{}\n{}",
        table.render(),
        verdict(report)
    )
}

fn row<Case>(
    share: Share,
    parameter: impl Display,
    point: &Point<Case>,
    note: &str,
) -> Vec<String> {
    let Point { estimate, formula, outside, .. } = point;
    let figures = [*formula, estimate.simulated, estimate.low, estimate.high];
    let figures = figures.map(|part| format!("{:.4} %", part * 100.0));
    let note = format!("{} {note}", if *outside { "outside" } else { "" }).trim().to_owned();
    [share.get().to_string(), parameter.to_string()]
        .into_iter()
        .chain(figures)
        .chain([note])
        .collect()
}

fn verdict<Case>(report: &Report<Case>) -> String {
    let Report { sampling: Sampling { runs, seed }, outside, expected_outside, deviation, points } =
        report;
    format!(
        "{runs} runs a point, seed {seed}. Formula outside the interval: {outside} of {} points; \
         by chance alone {expected_outside:.1} ± {deviation:.1}.\n",
        points.len()
    )
}

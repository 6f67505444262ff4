//! Simulations beside their formulas, as SVG: lines for formulas, points with bars for estimates.

use plotters::coord::Shift;
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use crate::estimate::Estimate;
use crate::share::Share;

/// Sizes in pixels.
const HEIGHT: u32 = 480;
const LEGEND_WIDTH: u32 = 120;
const FOOTER_HEIGHT: u32 = 28;
/// The powers of ten on a logarithmic axis.
const DECADES: f64 = 4.0;
/// The straight pieces of a formula's line.
const PIECES: u32 = 100;
const INK: RGBColor = RGBColor(0x24, 0x29, 0x2f);
const GRID: RGBColor = RGBColor(0xe4, 0xe7, 0xeb);
const GREY: RGBColor = RGBColor(0x8c, 0x95, 0x9f);

/// The drawing library refused.
#[derive(Debug, thiserror::Error)]
#[error("failed to draw the plot")]
pub struct PlotError(#[from] DrawingAreaErrorKind<std::io::Error>);

type Area<'a> = DrawingArea<SVGBackend<'a>, Shift>;

/// Panels side by side, with the same axes and one legend.
#[derive(Clone, Debug)]
pub struct Figure {
    pub(crate) x_title: &'static str,
    pub(crate) x_end: f64,
    pub(crate) y_title: &'static str,
    pub(crate) scale: Scale,
    pub(crate) legend_title: &'static str,
    pub(crate) runs: u32,
    pub(crate) panels: Vec<Panel>,
}

#[derive(Clone, Debug)]
pub(crate) struct Panel {
    pub title: &'static str,
    pub curves: Vec<Curve>,
}

/// A formula over the share, with the estimates that belong to it. One without any is grey.
#[derive(Clone, Debug)]
pub(crate) struct Curve {
    pub label: String,
    pub line: Vec<(f64, f64)>,
    pub points: Vec<(f64, Estimate)>,
}

impl Curve {
    /// One curve for each parameter among the points.
    pub fn of<P: Copy + PartialEq>(
        points: impl Iterator<Item = (P, Share, Estimate)>,
        label: impl Fn(P) -> String,
        formula: impl Fn(Share, P) -> Option<f64>,
    ) -> Vec<Self> {
        let mut groups: Vec<(P, Vec<(f64, Estimate)>)> = Vec::new();
        for (parameter, share, estimate) in points {
            match groups.iter_mut().find(|(known, _)| *known == parameter) {
                Some((_, points)) => points.push((share.get(), estimate)),
                None => groups.push((parameter, vec![(share.get(), estimate)])),
            }
        }
        let curve = |(parameter, points)| {
            let shares =
                (1..PIECES).filter_map(|n| Share::new(f64::from(n) / f64::from(PIECES)).ok());
            let line = shares.filter_map(|share| Some((share.get(), formula(share, parameter)?)));
            Self { label: label(parameter), line: line.collect(), points }
        };
        groups.into_iter().map(curve).collect()
    }
}

/// How the numbers from 0 to 1 lie on the vertical axis.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Scale {
    Linear,
    Logarithmic,
}

impl Scale {
    /// The axis, in the units of [`Self::place`], and the number of its labels.
    fn axis(self) -> (std::ops::Range<f64>, usize) {
        match self {
            Self::Linear => (0.0..1.0, 11),
            Self::Logarithmic => (-DECADES..0.1, 5),
        }
    }

    fn place(self, value: f64) -> f64 {
        match self {
            Self::Linear => value,
            Self::Logarithmic => value.log10(),
        }
    }

    fn label(self, place: f64) -> String {
        match self {
            Self::Linear => percent(place),
            Self::Logarithmic => percent(10_f64.powf(place)),
        }
    }
}

fn percent(part: f64) -> String {
    format!("{} %", (part * 1e4).round() / 100.0)
}

impl Figure {
    /// The picture. It has a white ground of its own, so that it can be read on dark pages.
    ///
    /// # Errors
    /// If the library refuses.
    pub fn svg(&self) -> Result<String, PlotError> {
        let width = 240 + 320 * self.panels.len() as u32;
        let mut svg = String::new();
        {
            let all = SVGBackend::with_string(&mut svg, (width + LEGEND_WIDTH, HEIGHT))
                .into_drawing_area();
            all.fill(&WHITE)?;
            let (body, footer) = all.split_vertically(HEIGHT - FOOTER_HEIGHT);
            let (panels, legend) = body.split_horizontally(width);
            for (panel, area) in self.panels.iter().zip(panels.split_evenly((1, self.panels.len())))
            {
                self.draw_panel(panel, &area)?;
            }
            self.draw_legend(&legend)?;
            let note = format!(
                "Lines: formulas. Points: {} simulated runs each. Bars: 95 % confidence intervals.",
                self.runs
            );
            footer.draw_text(&note, &text(16), (20, 10))?;
            all.present()?;
        }
        // What the library writes although it is the default: a third of the file.
        Ok(svg.replace(" opacity=\"1\"", "").replace(" stroke-width=\"1\"", ""))
    }

    fn draw_panel(&self, panel: &Panel, area: &Area) -> Result<(), PlotError> {
        let (scale, (axis, labels)) = (self.scale, self.scale.axis());
        let floor = axis.start;
        let mut chart = ChartBuilder::on(area)
            .caption(panel.title, text(20))
            .margin(12)
            .margin_right(20)
            .x_label_area_size(46)
            .y_label_area_size(72)
            .build_cartesian_2d(0.0..self.x_end, axis)?;
        chart
            .configure_mesh()
            .max_light_lines(0)
            .bold_line_style(GRID)
            .axis_style(GREY)
            .label_style(text(16))
            .axis_desc_style(text(17))
            .x_desc(self.x_title)
            .x_labels(7)
            .x_label_formatter(&|share| percent(*share))
            .y_desc(self.y_title)
            .y_labels(labels)
            .y_label_formatter(&|place| scale.label(*place))
            .draw()?;
        for (curve, colour) in coloured(&panel.curves) {
            let line = curve.line.iter().filter(|(x, _)| *x <= self.x_end);
            let line = Vec::from_iter(line.map(|(x, y)| (*x, scale.place(*y))));
            chart.draw_series(LineSeries::new(above(&line, floor), colour))?;
            for (x, Estimate { simulated, low, high }) in &curve.points {
                // Of an estimate below the axis, the upper part of the bar is seen.
                let ends = [low, high].map(|end| (*x, scale.place(*end).max(floor)));
                chart.draw_series([PathElement::new(ends, colour.stroke_width(2))])?;
                let y = Some(scale.place(*simulated)).filter(|y| *y >= floor);
                chart.draw_series(y.map(|y| Circle::new((*x, y), 3, colour.filled())))?;
            }
        }
        Ok(())
    }

    /// Of more curves than fit, every second, third, … one is named.
    fn draw_legend(&self, area: &Area) -> Result<(), PlotError> {
        area.draw_text(self.legend_title, &text(17), (0, 56))?;
        let curves = self.panels.first().map_or(&[][..], |panel| &panel.curves);
        let named = coloured(curves).step_by(curves.len().div_ceil(15).max(1));
        for ((curve, colour), y) in named.zip((82..).step_by(22)) {
            area.draw(&PathElement::new([(0, y), (24, y)], colour.stroke_width(3)))?;
            area.draw_text(&curve.label, &text(16), (32, y))?;
        }
        Ok(())
    }
}

fn text(size: u32) -> TextStyle<'static> {
    ("sans-serif", size).into_font().color(&INK).pos(Pos::new(HPos::Left, VPos::Center))
}

/// The part of a rising line from where it crosses the floor.
fn above(line: &[(f64, f64)], floor: f64) -> Vec<(f64, f64)> {
    let (below, above) = line.split_at(line.partition_point(|(_, y)| *y < floor));
    let ends = below.last().zip(above.first());
    let crossing =
        ends.map(|((x0, y0), (x1, y1))| (x1 - (x1 - x0) * (y1 - floor) / (y1 - y0), floor));
    crossing.into_iter().chain(above.iter().copied()).collect()
}

/// Hues from orange over violet to teal, in the order of the parameter. There is no green to confuse
/// with red.
fn coloured(curves: &[Curve]) -> impl Iterator<Item = (&Curve, RGBAColor)> {
    let steps = curves.iter().filter(|curve| !curve.points.is_empty()).count().max(2) as f64 - 1.0;
    curves.iter().enumerate().map(move |(index, curve)| {
        let hue = HSLColor((1.09 - 0.58 * index as f64 / steps) % 1.0, 0.85, 0.4);
        (curve, if curve.points.is_empty() { GREY.to_rgba() } else { hue.to_rgba() })
    })
}

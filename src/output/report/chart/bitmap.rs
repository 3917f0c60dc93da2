//! Shapes as PNG, in the light colours and with an embedded font, since CI machines often have none.
//!
//! Every run writes several of these files, also in an unoptimised build, so only pixels near a shape are visited.

use ab_glyph::{Font as _, FontRef, ScaleFont as _, point};

use super::{Anchor, Colour, Shape, Xy};

/// Why there is no PNG file.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BitmapError {
    #[error(transparent)]
    Font(#[from] ab_glyph::InvalidFont),
    #[error(transparent)]
    Encoding(#[from] png::EncodingError),
}

/// The shapes on a background, as a PNG file.
pub(crate) fn png(size: Xy, shapes: &[Shape]) -> Result<Vec<u8>, BitmapError> {
    let bitmap = Bitmap::of(size, shapes)?;
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, bitmap.width as u32, bitmap.height as u32);
    encoder.set_color(png::ColorType::Rgb);
    encoder.set_compression(png::Compression::Fastest);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(bitmap.pixels.as_flattened())?;
    writer.finish()?;
    Ok(file)
}

/// Red, green and blue.
type Rgb = [u8; 3];

fn rgb(colour: Colour) -> Rgb {
    let number = u32::from_str_radix(&colour.light()[1..], 16);
    let [_, rgb @ ..] = number.expect("the theme has hexadecimal colours").to_be_bytes();
    rgb
}

struct Bitmap {
    width: usize,
    height: usize,
    /// Row by row.
    pixels: Vec<Rgb>,
}

/// The pixels, of `count` in a row or column, that an interval touches.
fn touched(from: f64, to: f64, count: usize) -> std::ops::Range<usize> {
    // The casts turn negative numbers into 0.
    from as usize..(to.ceil() as usize).min(count)
}

impl Bitmap {
    fn of(size: Xy, shapes: &[Shape]) -> Result<Self, ab_glyph::InvalidFont> {
        let font = FontRef::try_from_slice(dejavu::sans::regular())?;
        let (width, height) = (size.0 as usize, size.1 as usize);
        let mut bitmap =
            Self { width, height, pixels: [rgb(Colour::Surface)].repeat(width * height) };
        for shape in shapes {
            match shape {
                Shape::Rectangle { corner, size, colour, opacity } => {
                    bitmap.fill(*corner, *size, rgb(*colour), *opacity);
                }
                Shape::Line { points, width, colour } => {
                    let ink = rgb(*colour);
                    let ends = points.iter().skip(usize::from(points.len() > 1));
                    for (from, to) in points.iter().zip(ends) {
                        bitmap.stroke(*from, *to, width / 2.0, ink, 1.0);
                    }
                }
                Shape::Dots { centres, radius, colour, opacity } => {
                    let ink = rgb(*colour);
                    for at in centres {
                        bitmap.stroke(*at, *at, *radius, ink, *opacity);
                    }
                }
                Shape::Text { at, anchor, text, size, colour } => {
                    bitmap.write(&font, *size, text, (*at, *anchor), rgb(*colour));
                }
            }
        }
        Ok(bitmap)
    }

    fn blend(&mut self, x: usize, y: usize, ink: Rgb, opacity: f64) {
        let pixel = &mut self.pixels[y * self.width + x];
        let mixed = |old: u8, new: u8| {
            (f64::from(old) * (1.0 - opacity) + f64::from(new) * opacity + 0.5) as u8
        };
        *pixel = [mixed(pixel[0], ink[0]), mixed(pixel[1], ink[1]), mixed(pixel[2], ink[2])];
    }

    /// Fills whole pixels, so that rectangles that meet have no seam.
    fn fill(&mut self, (left, top): Xy, (width, height): Xy, ink: Rgb, opacity: f64) {
        for y in touched(top.round(), (top + height).round(), self.height) {
            for x in touched(left.round(), (left + width).round(), self.width) {
                self.blend(x, y, ink, opacity);
            }
        }
    }

    /// Paints everything within `radius` of a straight line. A pixel on the edge is painted in part.
    fn stroke(&mut self, from: Xy, to: Xy, radius: f64, ink: Rgb, opacity: f64) {
        let (dx, dy, reach) = (to.0 - from.0, to.1 - from.1, radius + 0.5);
        let squared_length = (dx * dx + dy * dy).max(f64::MIN_POSITIVE);
        for y in touched(from.1.min(to.1) - radius, from.1.max(to.1) + radius, self.height) {
            let down = y as f64 + 0.5 - from.1;
            // Only the part of the line that is within reach of this row matters.
            let across = |down: f64| from.0 + dx * (down / dy).clamp(0.0, 1.0);
            let (a, b) = if dy == 0.0 {
                (from.0, to.0)
            } else {
                (across(down - reach), across(down + reach))
            };
            for x in touched(a.min(b) - radius, a.max(b) + radius, self.width) {
                let right = x as f64 + 0.5 - from.0;
                let nearest = ((right * dx + down * dy) / squared_length).clamp(0.0, 1.0);
                let (off_x, off_y) = (right - nearest * dx, down - nearest * dy);
                let covered = reach - (off_x * off_x + off_y * off_y).sqrt();
                if covered > 0.0 {
                    self.blend(x, y, ink, opacity * covered.min(1.0));
                }
            }
        }
    }

    fn write(&mut self, font: &FontRef<'_>, size: f64, text: &str, place: (Xy, Anchor), ink: Rgb) {
        let ((x, y), anchor) = place;
        // The size of a font is that of its em square in SVG, but that of its lines here.
        let em = font.units_per_em().unwrap_or(font.height_unscaled());
        let font = font.as_scaled(size as f32 * font.height_unscaled() / em);
        let glyphs = || text.chars().map(|character| font.glyph_id(character));
        let width: f32 = glyphs().map(|glyph| font.h_advance(glyph)).sum();
        let mut pen = match anchor {
            Anchor::Start => x as f32,
            Anchor::Middle => x as f32 - width / 2.0,
            Anchor::End => x as f32 - width,
        };
        for glyph in glyphs() {
            let placed = glyph.with_scale_and_position(font.scale(), point(pen, y.round() as f32));
            pen += font.h_advance(glyph);
            let Some(outline) = font.outline_glyph(placed) else { continue };
            let corner = outline.px_bounds().min;
            outline.draw(|right, down, covered| {
                let (x, y) = (corner.x + right as f32, corner.y + down as f32);
                if (0.0..self.width as f32).contains(&x) && (0.0..self.height as f32).contains(&y) {
                    self.blend(x as usize, y as usize, ink, f64::from(covered.min(1.0)));
                }
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::tests::seeded;
    use super::*;

    const SIZE: Xy = (40.0, 30.0);

    /// The middles of the pixels that are not blank, each with whether it has exactly this colour.
    fn painted(shape: Shape, colour: Colour) -> Vec<(Xy, bool)> {
        let bitmap = Bitmap::of(SIZE, &[shape]).unwrap();
        let (ink, blank) = (rgb(colour), rgb(Colour::Surface));
        let middle =
            |at: usize| ((at % bitmap.width) as f64 + 0.5, (at / bitmap.width) as f64 + 0.5);
        let pixels = bitmap.pixels.iter().enumerate().filter(|(_, pixel)| **pixel != blank);
        pixels.map(|(at, pixel)| (middle(at), *pixel == ink)).collect()
    }

    proptest! {
        #![proptest_config(seeded(60))]

        #[test]
        fn a_line_covers_the_pixels_near_it_and_no_others(
            ends in prop::collection::vec((-10.0..50.0, -10.0..40.0), 1..=2),
            is_level in any::<bool>(),
        ) {
            let (from, mut to): (Xy, Xy) = (ends[0], ends[ends.len() - 1]);
            if is_level {
                to.1 = from.1;
            }
            let points = [from, to][..ends.len()].to_vec();
            let painted = painted(Shape::Line { points, width: 4.0, colour: Colour::Blue }, Colour::Blue);
            let along = |step: u32| {
                let share = f64::from(step) / 200.0;
                (from.0 + share * (to.0 - from.0), from.1 + share * (to.1 - from.1))
            };
            let samples: Vec<Xy> = (0..=200).map(along).collect();
            for (x, y) in (0..1200).map(|at| (f64::from(at % 40) + 0.5, f64::from(at / 40) + 0.5)) {
                let distance = samples.iter().map(|on| (on.0 - x).hypot(on.1 - y)).fold(f64::MAX, f64::min);
                prop_assert!(distance > 1.5 || painted.contains(&((x, y), true)), "a hole at {x} {y}");
                prop_assert!(distance < 2.6 || painted.iter().all(|(at, _)| *at != (x, y)), "ink at {x} {y}");
            }
        }
    }

    #[test]
    fn a_rectangle_ends_at_the_edge_of_the_picture() {
        let (corner, size, colour) = ((38.0, -5.0), (9.0, 6.0), Colour::Fault);
        let painted = painted(Shape::Rectangle { corner, size, colour, opacity: 1.0 }, colour);
        assert_eq!(painted, [((38.5, 0.5), true), ((39.5, 0.5), true)]);
    }

    #[test]
    fn a_text_stands_on_its_baseline_beside_its_anchor() {
        let painted = |anchor| painted(Shape::note((20.0, 20.0), anchor, "HHHHH"), Colour::Muted);
        let sides = |anchor| {
            let painted = painted(anchor);
            assert!(painted.iter().all(|((_, y), _)| (10.0..20.0).contains(y)));
            [
                painted.iter().any(|((x, _), _)| *x < 20.0),
                painted.iter().any(|((x, _), _)| *x > 20.0),
            ]
        };
        let found = [Anchor::Start, Anchor::Middle, Anchor::End].map(sides);
        assert_eq!(found, [[false, true], [true, true], [true, false]]);
    }
}

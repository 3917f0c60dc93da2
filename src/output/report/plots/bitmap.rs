//! Plots as PNG, with an embedded font, since CI machines often have none.
//!
//! The font support of `plotters` is global: switching it on would change the layout of SVG plots, too, and break
//! those of any other user of that crate who registers no font. So only this backend knows the font.

use ab_glyph::{Font as _, FontRef, Glyph, PxScaleFont, ScaleFont as _, point};
use plotters::prelude::{BitMapBackend, IntoDrawingArea as _};
use plotters_backend::text_anchor::{HPos, VPos};
use plotters_backend::{
    BackendColor, BackendCoord, BackendStyle, BackendTextStyle, DrawingBackend, DrawingErrorKind,
};

use super::Plot;
use super::picture::{SIZE, Undrawable};
use crate::output::report::trace::Trace;

/// The pixels of a line of this font per unit of font size, at which text is as wide as the SVG layout assumes.
const SCALE: f32 = 0.94;

impl Plot {
    /// The plot as a PNG file, with the faults of the trace shaded.
    ///
    /// # Errors
    /// If the drawing library fails.
    pub fn png(&self, trace: &Trace) -> Result<Vec<u8>, Undrawable> {
        let (width, height) = SIZE;
        let mut pixels = vec![0; (3 * width * height) as usize];
        let font = FontRef::try_from_slice(dejavu::sans::regular()).map_err(Undrawable::new)?;
        let bitmap = BitMapBackend::with_buffer(&mut pixels, SIZE);
        let area = Canvas { bitmap, font }.into_drawing_area();
        self.draw_on(&area, trace).map_err(Undrawable::new)?;
        drop(area);
        encode(&pixels).map_err(Undrawable::new)
    }
}

fn encode(pixels: &[u8]) -> Result<Vec<u8>, png::EncodingError> {
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, SIZE.0, SIZE.1);
    encoder.set_color(png::ColorType::Rgb);
    // Every run writes these files, also in an unoptimised build.
    encoder.set_compression(png::Compression::Fastest);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(pixels)?;
    writer.finish()?;
    Ok(file)
}

/// A bitmap that can draw horizontal text.
struct Canvas<'a> {
    bitmap: BitMapBackend<'a>,
    font: FontRef<'static>,
}

type BitmapError = <BitMapBackend<'static> as DrawingBackend>::ErrorType;
type Drawn<T = ()> = Result<T, DrawingErrorKind<BitmapError>>;

impl DrawingBackend for Canvas<'_> {
    type ErrorType = BitmapError;

    fn get_size(&self) -> (u32, u32) {
        self.bitmap.get_size()
    }

    fn ensure_prepared(&mut self) -> Drawn {
        self.bitmap.ensure_prepared()
    }

    fn present(&mut self) -> Drawn {
        self.bitmap.present()
    }

    fn draw_pixel(&mut self, at: BackendCoord, color: BackendColor) -> Drawn {
        self.bitmap.draw_pixel(at, color)
    }

    fn draw_line<S: BackendStyle>(
        &mut self,
        from: BackendCoord,
        to: BackendCoord,
        style: &S,
    ) -> Drawn {
        self.bitmap.draw_line(from, to, style)
    }

    fn draw_rect<S: BackendStyle>(
        &mut self,
        upper_left: BackendCoord,
        bottom_right: BackendCoord,
        style: &S,
        fill: bool,
    ) -> Drawn {
        self.bitmap.draw_rect(upper_left, bottom_right, style, fill)
    }

    fn estimate_text_size<S: BackendTextStyle>(&self, text: &str, style: &S) -> Drawn<(u32, u32)> {
        let font = self.font.as_scaled(SCALE * style.size() as f32);
        Ok((layout(font, text).1.ceil() as u32, font.height().ceil() as u32))
    }

    fn draw_text<S: BackendTextStyle>(&mut self, text: &str, style: &S, at: BackendCoord) -> Drawn {
        let font = self.font.as_scaled(SCALE * style.size() as f32);
        let (glyphs, width) = layout(font, text);
        let left = match style.anchor().h_pos {
            HPos::Left => 0.0,
            HPos::Center => width / 2.0,
            HPos::Right => width,
        };
        let top = match style.anchor().v_pos {
            VPos::Top => 0.0,
            VPos::Center => font.height() / 2.0,
            VPos::Bottom => font.height(),
        };
        let origin = (at.0 - left as i32, at.1 + (font.ascent() - top).round() as i32);
        let color = style.color();
        let mut drawn = Ok(());
        for outline in glyphs.into_iter().filter_map(|glyph| font.outline_glyph(glyph)) {
            let corner = outline.px_bounds().min;
            let corner = (origin.0 + corner.x as i32, origin.1 + corner.y as i32);
            outline.draw(|x, y, coverage| {
                if drawn.is_ok() {
                    let alpha = color.alpha * f64::from(coverage.min(1.0));
                    let pixel = (corner.0 + x as i32, corner.1 + y as i32);
                    drawn = self.bitmap.draw_pixel(pixel, BackendColor { alpha, ..color });
                }
            });
        }
        drawn
    }
}

/// The glyphs of a line that starts at the origin, and its width.
fn layout(font: PxScaleFont<&FontRef<'_>>, text: &str) -> (Vec<Glyph>, f32) {
    let mut width = 0.0;
    let place = |character| {
        let glyph = font.glyph_id(character);
        let position = point(width, 0.0);
        width += font.h_advance(glyph);
        glyph.with_scale_and_position(font.scale(), position)
    };
    let glyphs = text.chars().map(place).collect();
    (glyphs, width)
}

//! Single values as JSON, by the logical type of their column.

use crate::Result;
use parquet::basic::{ConvertedType, LogicalType, TimeUnit};
use parquet::schema::types::ColumnDescriptor;
use std::fmt::{Debug, Write as _};

const DAY_S: i64 = 86_400;
/// A double keeps so many decimal digits.
const DOUBLE_DIGITS: usize = 15;

/// What the stored integers or bytes of a column mean.
#[derive(Clone, Copy, PartialEq)]
pub enum Meaning {
    Plain,
    Unsigned,
    Byte,
    Decimal(usize), // with the digits behind the point
    Date,
    Time(u32), // with the digits of a second's fraction
    Timestamp(u32),
    Text,
    Json,
    Uuid,
    Half,
    Interval,
}

fn digits(unit: &TimeUnit) -> u32 {
    match unit {
        TimeUnit::MILLIS => 3,
        TimeUnit::MICROS => 6,
        TimeUnit::NANOS => 9,
    }
}

impl Meaning {
    /// The library derives the older converted type from the logical one wherever there is one.
    pub fn of(column: &ColumnDescriptor) -> Meaning {
        use ConvertedType as C;
        match (column.logical_type_ref(), column.converted_type()) {
            (Some(LogicalType::Timestamp(t)), _) => Meaning::Timestamp(digits(&t.unit)),
            (Some(LogicalType::Time(t)), _) => Meaning::Time(digits(&t.unit)),
            (Some(LogicalType::Uuid), _) => Meaning::Uuid,
            (Some(LogicalType::Float16), _) => Meaning::Half,
            (_, C::TIMESTAMP_MILLIS) => Meaning::Timestamp(3),
            (_, C::TIMESTAMP_MICROS) => Meaning::Timestamp(6),
            (_, C::TIME_MILLIS) => Meaning::Time(3),
            (_, C::TIME_MICROS) => Meaning::Time(6),
            (_, C::DATE) => Meaning::Date,
            (_, C::DECIMAL) => Meaning::Decimal(column.type_scale() as usize),
            (_, C::UINT_8) => Meaning::Byte,
            (_, C::UINT_16 | C::UINT_32 | C::UINT_64) => Meaning::Unsigned,
            (_, C::UTF8 | C::ENUM) => Meaning::Text,
            (_, C::JSON) => Meaning::Json,
            (_, C::INTERVAL) => Meaning::Interval,
            _ => Meaning::Plain,
        }
    }
}

/// `unsigned` has the same stored bits as `n`.
pub fn put_integer(out: &mut String, n: i64, unsigned: u64, meaning: Meaning) -> Result<()> {
    match meaning {
        Meaning::Unsigned => write!(out, "{unsigned}")?,
        Meaning::Decimal(scale) => put_decimal(out, n.into(), scale)?,
        Meaning::Date => write!(out, "\"{}\"", date(n))?,
        Meaning::Time(digits) => {
            let unit = 10i64.pow(digits);
            write!(out, "\"{}\"", time(n / unit, n % unit, digits))?
        }
        Meaning::Timestamp(digits) => {
            let unit = 10i64.pow(digits);
            put_timestamp(out, n.div_euclid(unit), n.rem_euclid(unit), digits)?
        }
        _ => write!(out, "{n}")?,
    }
    Ok(())
}

/// Writes RFC 3339. A time without a zone counts as UTC.
pub fn put_timestamp(out: &mut String, seconds: i64, fraction: i64, digits: u32) -> Result<()> {
    let day = date(seconds.div_euclid(DAY_S));
    let clock = time(seconds.rem_euclid(DAY_S), fraction, digits);
    Ok(write!(out, "\"{day}T{clock}Z\"")?)
}

fn time(seconds: i64, fraction: i64, digits: u32) -> String {
    let (h, m, s) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    format!("{h:02}:{m:02}:{s:02}.{fraction:00$}", digits as usize)
}

/// Years are counted from March here, so that a leap day is the last of its year, and of each
/// period of 4, 100 or 400 years.
fn date(days_since_1970: i64) -> String {
    const MONTHS_FROM_MARCH: [i64; 12] = [31, 30, 31, 30, 31, 31, 30, 31, 30, 31, 31, 29];
    let days = days_since_1970 + 719_468; // since the first of March of the year 0
    let mut year = days.div_euclid(146_097) * 400;
    let mut day = days.rem_euclid(146_097);
    for (years, length, most) in [(100, 36_524, 3), (4, 1_461, 24), (1, 365, 3)] {
        let periods = (day / length).min(most);
        year += periods * years;
        day -= periods * length;
    }
    let mut month = 0;
    while day >= MONTHS_FROM_MARCH[month] {
        day -= MONTHS_FROM_MARCH[month];
        month += 1;
    }
    year += i64::from(month >= 10);
    format!("{year:04}-{:02}-{:02}", (month + 2) % 12 + 1, day + 1)
}

/// A decimal is a number where that keeps all its digits, and otherwise a text.
fn put_decimal(out: &mut String, unscaled: i128, scale: usize) -> Result<()> {
    let digits = format!("{:01$}", unscaled.unsigned_abs(), scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let is_exact = match scale {
        0 => i64::try_from(unscaled).is_ok() || u64::try_from(unscaled).is_ok(),
        _ => digits.trim_matches('0').len() <= DOUBLE_DIGITS,
    };
    let quote = if is_exact { "" } else { "\"" };
    let sign = if unscaled < 0 { "-" } else { "" };
    let point = if scale > 0 { "." } else { "" };
    Ok(write!(out, "{quote}{sign}{whole}{point}{fraction}{quote}")?)
}

/// JSON has no number for NaN and infinity. Debug keeps large numbers short, unlike Display.
pub fn put_float<F: Into<f64> + Debug + Copy>(out: &mut String, x: F) -> Result<()> {
    match x.into().is_finite() {
        true => write!(out, "{x:?}")?,
        false => out.push_str("null"),
    }
    Ok(())
}

pub fn half_to_float(bytes: &[u8]) -> f32 {
    let half = u32::from(u16::from_le_bytes([bytes[0], bytes[1]]));
    let magnitude = match half & 0x7fff {
        0x7c00 => f32::INFINITY,
        0x7c01.. => f32::NAN,
        bits => f32::from_bits(bits << 13) * f32::from_bits((127 + 112) << 23),
    };
    f32::from_bits(magnitude.to_bits() | (half & 0x8000) << 16)
}

fn big_endian(bytes: &[u8]) -> Result<i128> {
    let sign = -i128::from(bytes.first().is_some_and(|b| *b >= 0x80));
    let value = bytes
        .iter()
        .try_fold(sign, |n, b| n.checked_mul(256).map(|n| n | i128::from(*b)));
    Ok(value.ok_or("a decimal has over 38 digits; cast its column to text")?)
}

/// Bytes without a meaning are a text if they are UTF-8, as old writers stored texts so.
pub fn put_bytes(out: &mut String, bytes: &[u8], meaning: Meaning) -> Result<()> {
    match meaning {
        Meaning::Decimal(scale) => put_decimal(out, big_endian(bytes)?, scale)?,
        Meaning::Half => put_float(out, half_to_float(bytes))?,
        Meaning::Json if bytes.is_empty() => out.push_str("null"),
        Meaning::Json => out.push_str(str::from_utf8(bytes)?),
        Meaning::Text => put_text(out, str::from_utf8(bytes)?),
        Meaning::Uuid => {
            let hex = format!("{:032x}", u128::from_be_bytes(bytes.try_into()?));
            let parts = [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]);
            put_text(out, &parts.join("-"))
        }
        Meaning::Interval => {
            let parts = bytes.as_chunks::<4>().0;
            let [months, days, ms] = [0, 1, 2].map(|i| u32::from_le_bytes(parts[i]));
            write!(
                out,
                "{{\"months\":{months},\"days\":{days},\"milliseconds\":{ms}}}"
            )?
        }
        _ => match str::from_utf8(bytes) {
            Ok(text) => put_text(out, text),
            Err(_) => put_base64(out, bytes),
        },
    }
    Ok(())
}

pub fn put_text(out: &mut String, mut text: &str) {
    out.push('"');
    while let Some(at) = text
        .bytes()
        .position(|b| b < 0x20 || b == b'"' || b == b'\\')
    {
        out.push_str(&text[..at]);
        let _ = write!(out, "\\u{:04x}", text.as_bytes()[at]); // A String takes everything.
        text = &text[at + 1..];
    }
    out.push_str(text);
    out.push('"');
}

fn put_base64(out: &mut String, bytes: &[u8]) {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    out.push('"');
    for group in bytes.chunks(3) {
        let bits =
            group.iter().fold(0u32, |bits, b| bits << 8 | u32::from(*b)) << (8 * (3 - group.len()));
        for i in 0..4 {
            let digit = DIGITS[(bits >> (18 - 6 * i) & 63) as usize];
            out.push(if i <= group.len() { digit as char } else { '=' });
        }
    }
    out.push('"');
}

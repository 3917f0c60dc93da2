//! Tests of `quorate-knowledge` that need the table of drivers, which its own tests cannot link.

#![cfg(test)]

mod existing;
mod levels;
mod modes;
mod own_server;
mod rows;
mod servers;
mod started;
mod urls;
mod written;

use quorate_drivers as _;

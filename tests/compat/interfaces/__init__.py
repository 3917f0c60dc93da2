"""Listings of the public interfaces, and their comparison with those of releases."""

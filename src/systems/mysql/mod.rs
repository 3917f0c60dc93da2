//! MySQL and MariaDB without Galera.

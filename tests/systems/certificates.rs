//! The certificates that OpenSSL's own commands make, on a real Redis.

mod sample {
    use crate::is_there;
    use crate::one_server::{Server, run};
    use crate::shell::{Called, Shell};

    const NEW: &str =
        "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost";

    /// Asks a server that has `server.pem`, with these options for both.
    fn ask(shell: &Shell, of_server: &str, url: &str, options: &str) -> Called {
        let start = format!(
            "exec redis-server --bind 127.0.0.1 --port 0 --tls-port $PORT --save '' --tls-cert-file server.pem \
             --tls-key-file server.key --tls-auth-clients no {of_server}"
        );
        let server = Server::start(shell, &start, "true");
        let url = url.replace("PORT", &server.port.to_string());
        shell.quorate(&format!("explain --connect redis://{url} {options}"))
    }

    #[test]
    fn a_certificate_that_equals_a_trusted_one_is_accepted() {
        if !is_there("redis") {
            return;
        }
        let shell = Shell::new();
        let as_authority = format!("{NEW} -x509 -keyout server.key -out server.pem");
        let with_rsa = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout server.key -out server.pem -days 36500";
        let without_extensions = format!(
            "{NEW} -keyout server.key | openssl x509 -req -signkey server.key -out server.pem"
        );
        for make in [&as_authority, with_rsa, &without_extensions] {
            run(&shell, make);
            for version in ["TLSv1.2", "TLSv1.3"] {
                let of_server = format!("--tls-protocols {version}");
                ask(&shell, &of_server, "127.0.0.1:PORT", "--tls-ca server.pem").ends(0);
            }
            ask(&shell, "", "localhost:PORT?sslmode=verify-full", "--tls-ca server.pem").ends(0);
            let other_host =
                ask(&shell, "", "127.0.0.1:PORT?sslmode=verify-full", "--tls-ca server.pem");
            assert!(other_host.ends(254).err.contains("--tls-skip-hostname"));
        }
        run(&shell, &format!("{NEW} -x509 -keyout other.key -out other.pem; {as_authority}"));
        assert!(
            ask(&shell, "", "localhost:PORT", "--tls-ca other.pem")
                .ends(254)
                .err
                .contains("--tls-ca")
        );
        run(&shell, &format!("faketime 2020-01-01 {as_authority}"));
        let expired = ask(&shell, "", "localhost:PORT", "--tls-ca server.pem").ends(254);
        assert!(expired.err.contains("Expired"), "{}", expired.err);
    }

    #[test]
    fn the_error_for_an_unusable_certificate_has_a_command_that_makes_a_good_one() {
        if !is_there("redis") {
            return;
        }
        let shell = Shell::new();
        run(&shell, &format!("{NEW} -x509 -subj /CN=authority -keyout ca.key -out ca.pem"));
        let issue = "openssl x509 -req -CA ca.pem -CAkey ca.key";
        run(&shell, &format!("{NEW} -keyout client.key | {issue} -out client.pem"));
        run(&shell, &format!("{NEW} -keyout server.key -out server.csr"));
        run(&shell, "echo basicConstraints=CA:TRUE > authority.txt");
        let options = "--tls-ca ca.pem --tls-cert client.pem --tls-key client.key";
        let of_server = "--tls-auth-clients yes --tls-ca-cert-file ca.pem";
        for extensions in ["", "-extfile authority.txt"] {
            run(&shell, &format!("{issue} {extensions} -in server.csr -out server.pem"));
            let error = ask(&shell, of_server, "127.0.0.1:PORT", options).ends(254).err;
            // Since OpenSSL 3.2, the first one has version 3, and only lacks its names.
            let Some(command) = error.split('`').nth(1) else {
                assert!(extensions.is_empty() && error.contains("--tls-skip-hostname"), "{error}");
                continue;
            };
            run(&shell, command);
            ask(&shell, of_server, "127.0.0.1:PORT", options).ends(0);
        }
    }
}

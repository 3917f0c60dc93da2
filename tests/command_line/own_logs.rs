//! Logs of people's own scripts: the options that messages name settle them. The checker's test `styles` has the many
//! ways of logging.

use super::Shell;

const HEADER: &str = "process,f,key,value,start,end,error\n";

#[test]
fn the_logs_of_clients_only_have_a_verdict_together() {
    let shell = Shell::new();
    shell.write("a.csv", format!("{HEADER}0,set,x,1,10,11,\n0,get,x,1,40,41,\n"));
    shell.write("b.csv", format!("{HEADER}0,set,x,2,20,21,\n0,get,x,2,30,31,\n"));
    shell.write("c.csv", format!("{HEADER}0,get,x,1,15,16,\n"));
    for files in ["a.csv b.csv", "a.csv c.csv", "a.csv b.csv --stream"] {
        let out = shell.quorate(&format!("check {files}")).ends(2).out;
        assert!(out.contains("--merge"), "{out}");
    }
    shell.quorate("check a.csv b.csv --separately").ends(0);
    assert!(shell.quorate("check a.csv b.csv --merge").ends(1).out.contains("stale-read"));
    shell.quorate("check a.csv c.csv --merge").ends(0);
}

#[test]
fn an_error_that_may_be_a_missing_key_is_settled_by_an_option() {
    let shell = Shell::new();
    shell.write("log.csv", format!("{HEADER}0,set,x,1,1,2,\n1,get,x,1,3,4,\n1,get,x,,5,6,zilch\n"));
    for stream in ["", "--stream"] {
        assert!(
            shell.quorate(&format!("check log.csv {stream}")).ends(2).out.contains("--not-found")
        );
        shell.quorate(&format!("check log.csv --not-found zilch {stream}")).ends(1);
        shell.quorate(&format!("check log.csv --no-answer zilch {stream}")).ends(0);
    }
}

#[test]
fn a_certificate_by_lines_stands_only_if_the_times_agree() {
    let shell = Shell::new();
    for (read, by_lines, verified) in [("1", 0, 0), ("", 1, 1)] {
        let events = format!(
            "0,invoke,write,1,10\n0,ok,write,1,30\n1,invoke,read,,20\n1,ok,read,{read},40\n"
        );
        let events = events + "1,invoke,read,,50\n1,ok,read,1,60\n";
        shell.write("timed.csv", format!("process,type,f,value,time\n{events}"));
        // Without times, positions count lines, as they always did in earlier releases.
        shell.write("untimed.csv", format!("process,type,f,value,latency\n{events}"));
        shell.quorate("check untimed.csv --certificate proof.json").ends(by_lines);
        shell.quorate("verify timed.csv proof.json").ends(verified);
    }
}

using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace CasPaxos.Client;

/// <summary>Prints the help, followed by examples and exit codes.</summary>
internal sealed class HelpWithExamples(HelpAction help) : SynchronousCommandLineAction
{
    private const string Everywhere =
        """
        Connection: through silos with --gateway, --nodes, --clustering-database for each replica, or
        --clustering-connection. Or without silos, with --direct for each replica's node or database. If an option is
        missing, its environment variable applies: CASPAXOS_GATEWAYS, CASPAXOS_NODES, CASPAXOS_CLUSTERING_DATABASES,
        CASPAXOS_CLUSTERING_CONNECTION, CASPAXOS_DIRECT and so on. Put passwords there, because others can see command
        lines. Nodes require a secret (--secret-file, CASPAXOS_SECRET_FILE, CASPAXOS_SECRET). Silos with access rules
        require a token (--token-file, CASPAXOS_TOKEN_FILE, CASPAXOS_TOKEN). If neither an option nor a variable names a
        cluster, the client uses the one that 'caspaxos-silo local' or UseCasPaxosLocalhostCluster runs on this machine.
        It finds it through a context file (CASPAXOS_CONTEXT is the path of another one). 'caspaxos context' shows which
        cluster is used, and why.
        """;

    private static readonly Dictionary<string, string> Examples = new(StringComparer.Ordinal)
    {
        ["get"] =
            """
              caspaxos get greeting
              caspaxos get greeting --json              with its ETag; in base64 if the value is not text
              caspaxos get photo > photo.jpg
              caspaxos get leader --sealed              after its owner died: stops its unfinished changes
            """,
        ["log"] =
            """
              caspaxos log append orders "order 1"
              caspaxos log append orders --file orders.txt --lines --at 1     only if the next index is 1
              caspaxos log read orders --from 1 --json
              caspaxos log follow orders
              caspaxos log trim orders --before 1
            """,
        ["backups"] =
            """
              caspaxos backups /backups/shop
              caspaxos backups s3://my-backups/shop --all
            """,
        ["undo"] =
            """
              caspaxos undo /backups/shop --at "20m ago" --grain ledger/1             lists the changes
              caspaxos undo /backups/shop --at 14:05 --grain-type ledger --apply      carries them out
              caspaxos undo /backups/shop --at "yesterday 9:00" --grain ledger/1 --show
              caspaxos undo /backups/shop --at 14:05 --grains orders.csv              takes a list of grains
            """,
        ["forget"] =
            """
              caspaxos forget --grain customer/ada                     lists what it has stored
              caspaxos forget --grain customer/ada --apply --purge     deletes that, and overwrites the bytes
            """,
        ["purge"] =
            """
              caspaxos purge                            once after many deletions
            """,
        ["move-in"] =
            """
              caspaxos move-in status --count           also counts the states in the registers
              caspaxos move-in cancel                   after going back from phase Prepare
              caspaxos move-in forget baskets           a job that another one has replaced
              caspaxos move-in confirm-empty coupons    a job whose source has no states
            """,
        ["state-versions"] =
            """
              caspaxos state-versions                                    all states
              caspaxos state-versions --grain-type order --at-least 2    may the upgrade from version 1 go?
            """,
        ["silo"] =
            """
              caspaxos silo evict silo-3 --direct http://node0:7070
              caspaxos silo evict 10.0.0.5:11111 --direct http://node0:7070 --cluster-id blue
            """,
        ["expiry"] =
            """
              caspaxos expiry preview --after 30d --grain-type basket --state cart    before you set it
              caspaxos expiry preview --grain-type basket --list                      when each state is due
              caspaxos expiry resume                                                  after a jump of all clocks
            """,
        ["put"] =
            """
              caspaxos put greeting "good morning"
              caspaxos put photo --file photo.jpg
              date | caspaxos put last-run --stdin
              caspaxos put flags -- --fast              a value that looks like an option
            """,
        ["durable-jobs"] =
            """
              caspaxos durable-jobs list
              caspaxos durable-jobs resume 20260302T0900000000000Z-5f0c1e9a27b44d0c8a1b6e3f92d7c410
            """,
        ["streams"] =
            """
              caspaxos streams show
              caspaxos streams dead-letters --provider events --json
              caspaxos streams resend 3-1042 --provider events
              caspaxos streams discard --all --provider events
            """,
        ["create"] =
            """
              caspaxos create leader "$(hostname)" || echo "somebody else is the leader"
            """,
        ["cas"] =
            """
              etag=$(caspaxos get greeting --json | jq -r .etag)
              caspaxos cas greeting "good evening" --etag "$etag"
              caspaxos cas greeting hello --etag absent      only if it does not exist
            """,
        ["delete"] =
            """
              caspaxos delete greeting
              caspaxos delete leader --etag "$etag"     only if it still has this ETag
            """,
        ["incr"] =
            """
              caspaxos incr visits
              caspaxos incr stock -5
            """,
        ["append"] =
            """
              caspaxos append log "started "
              echo done | caspaxos append log --stdin
            """,
        ["list"] =
            """
              caspaxos list
              caspaxos list --prefix basket/ | cut -f1
              caspaxos list --limit 100 --after basket/ada
            """,
        ["watch"] = """
              caspaxos watch settings
              caspaxos watch --prefix basket/ --json
            """,
        ["lock"] = """
              caspaxos lock nightly --wait 0 -- ./report.sh     unless it already runs
              caspaxos lock nightly -- sh -c 'caspaxos put report done --fence "$CASPAXOS_FENCING_TOKEN"'
            """,
        ["unlock"] = "  caspaxos unlock nightly",
        ["elect"] = """
              caspaxos elect scheduler "$(hostname)"
              caspaxos elect scheduler --count 1        prints the current leader
            """,
        ["session"] = "  caspaxos session list",
        ["fence"] = """
              caspaxos fence report --fence "$CASPAXOS_FENCING_TOKEN"
              caspaxos fence report --fence 17@nightly --remove
            """,
        ["parts"] =
            """
              caspaxos parts status
              caspaxos parts resume                     after an accepted loss, when the data is recovered
              caspaxos parts collect --end-uploads
            """,
        ["unfence"] = "  caspaxos unfence --prefix grains/ --dry-run",
        ["status"] =
            """
              caspaxos status
              caspaxos status --json | jq '.slots[] | select(.serves | not)'
              caspaxos status --direct "$SLOT0" --direct "$SLOT1" --direct "$SLOT2"
            """,
        ["top"] = "  caspaxos top --gateway silo1:30000",
        ["init"] =
            """
              caspaxos init --direct http://node0:7070,http://node1:7070,http://node2:7070 --secret-file cluster-secret
              CASPAXOS_DIRECT="Host=db0;…|Host=db1;…|Host=db2;…" caspaxos init
            """,
        ["cluster"] =
            """
              caspaxos cluster show
              caspaxos cluster auto pause --for 2h
              caspaxos cluster replace --replica http://db1:7070 --with http://db3:7070 --dry-run
              caspaxos cluster refill --replica db1
              caspaxos cluster change-log on
              caspaxos cluster move-to embedded --replica db0 --with http://node0:7070
            """,
        ["inspect"] = "  caspaxos inspect basket/ada",
        ["verify"] =
            """
              caspaxos verify
              caspaxos verify --repair --rate 5000
            """,
        ["sql"] = "  caspaxos sql \"select grain_key from states where state ->> 'Total' > 100\"",
        ["export"] = "  caspaxos export baskets.jsonl --prefix basket/",
        ["import"] = "  caspaxos import monday.jsonl.gz --prefix basket/ --overwrite --dry-run",
        ["backup"] =
            """
              caspaxos backup monday.jsonl.gz --one-moment
              caspaxos backup - | gzip | age -r "$KEY" > monday.age
            """,
        ["restore"] =
            """
              caspaxos restore monday.jsonl.gz --init --direct "http://new0:7070|http://new1:7070|http://new2:7070"
              age -d -i key monday.age | caspaxos restore - --direct http://new0:7070
            """,
        ["salvage"] = "  caspaxos salvage saved.jsonl --from /var/lib/caspaxos",
        ["migrate"] =
            """
              caspaxos migrate --dry-run --direct "$DB0" --direct "$DB1" --direct "$DB2"
              caspaxos migrate --direct "$DB0" --direct "$DB1" --direct "$DB2"
            """,
        ["check"] =
            """
              caspaxos check perf --directory /var/lib/caspaxos --peer db1:7070 --peer db2:7070
              caspaxos check backup monday.jsonl.gz
              caspaxos check production --gateway db0:30000 --skip spare,tls
            """,
        ["context"] =
            """
              caspaxos context
              curl -i -H "Authorization: Bearer $(caspaxos context --token)" http://127.0.0.1:8080/registers/greeting
            """,
        ["bench"] =
            """
              caspaxos bench --operation put --concurrency 64 --seconds 30
              caspaxos bench --operation incr --registers 1     all workers change one register
            """,
        ["mirror-adonet"] = "  caspaxos mirror-adonet --to \"Host=pg;Database=orleans\" --service-id shop",
        ["import-adonet"] =
            """
              caspaxos import-adonet --dry-run --from "$OLD" --state cart=basket:string --state state=order:guid
              CASPAXOS_IMPORT_FROM="$OLD" CASPAXOS_DIRECT="$SLOTS" caspaxos import-adonet --state cart=basket:string
            """,
        [""] =
            """
              caspaxos put greeting hello
              caspaxos get greeting
              caspaxos status --gateway silo1:30000 --gateway silo2:30000
              caspaxos status --nodes http://node0:7070,http://node1:7070 --secret-file client-secret
              CASPAXOS_DIRECT="Host=db1;…|Host=db2;…|Host=db3;…" caspaxos list
            """,
    };

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        var configuration = parseResult.InvocationConfiguration;
        var output = configuration.Output;
        using var text = new StringWriter();
        configuration.Output = text;
        help.MaxWidth = 110;
        var exitCode = help.Invoke(parseResult);
        configuration.Output = output;

        // The program's file name differs from the name of its command.
        var usual = text.ToString().Replace("caspaxos-cli", "caspaxos", StringComparison.Ordinal);
        output.Write(parseResult.CommandResult.Command is RootCommand root ? WithGroups(usual, root) : usual);
        output.WriteLine("Examples:");
        output.WriteLine(Examples[CommandLineProgram.PathOf(parseResult).FirstOrDefault("")]);
        output.WriteLine();
        output.WriteLine(Everywhere);
        output.WriteLine();
        output.WriteLine(ExitCodes.Help);
        return exitCode;
    }

    /// <summary>The parser's help has a description, the usage, the options and the commands, in this order.</summary>
    private static string WithGroups(string usual, RootCommand root)
    {
        var line = Environment.NewLine;
        var parts = usual.Split(line + line, StringSplitOptions.RemoveEmptyEntries);
        string[] grouped = [.. parts[..2], string.Join(line, CommandGroups.Describe(root)), parts[2], ""];
        return string.Join(line + line, grouped);
    }
}

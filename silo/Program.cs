using System.CommandLine;
using System.CommandLine.Invocation;
using CasPaxos;
using CasPaxos.Local;
using CasPaxos.Silo;

WindowsConsole.Prepare();

var root = new RootCommand(
    "One silo of a CASPaxos register service. Settings come from appsettings.json, from the environment " +
    "(CasPaxos__Slot=0) and from the command line (--CasPaxos:Slot=0). A later source overrides an earlier one.");
var run = new Command("run", "Runs the silo until it is told to stop. The default.");
foreach (var command in (Command[])[root, run])
{
    // The unmatched tokens are settings, which are checked when they are read.
    command.TreatUnmatchedTokensAsErrors = false;
    command.SetAction((parsed, cancellation) => RunCommand.RunAsync(parsed.UnmatchedTokens, cancellation));
}

root.Add(run);

var resume = new Option<bool>("--resume") { Description = "Finishes an init that was interrupted." };
var init = new Command(
    "init",
    "Initialises all replicas, once, with the same settings as the silos. Nodes must already run. If databases keep " +
    "the membership, creates its tables too. Fails if a replica already belongs to a cluster.")
{
    resume,
};
init.TreatUnmatchedTokensAsErrors = false;
init.SetAction((parsed, _) => InitCommand.RunAsync(parsed.GetValue(resume), parsed.UnmatchedTokens));
root.Add(init);

const string Embedded = "embedded";
const string Postgres = "postgres";
var store = new Option<string>("--store")
{
    Description = $"Where the registers are stored: {Embedded}, in files of the silos; or {Postgres}, in PostgreSQL " +
        "servers that this command starts.",
    DefaultValueFactory = _ => Embedded,
};
store.AcceptOnlyFromAmong(Embedded, Postgres);
var data = new Option<string?>("--data")
{
    Description = "Keeps the data in this folder, and continues with data that is there. Default: a temporary folder.",
};
var local = new Command(
    "local",
    "Runs a whole cluster for development on this machine until Ctrl-C: three silos. Nothing has to be installed.")
{
    store, data,
};

// The parser lets unmatched tokens pass, as the root does. After 'local FOLDER', the data would be deleted at the end.
local.SetAction((parsed, _) => parsed.UnmatchedTokens.Count > 0
    ? Task.FromResult(ConsoleText.Complain(
        "local takes only the options --store and --data. To keep the data, write --data before its folder.",
        ExitCodes.WrongSettings))
    : LocalCommand.RunAsync(parsed.GetValue(data), parsed.GetValue(store) == Postgres));
root.Add(local);

// The parser would quote a password or an overlong word, and compare that with each name for a suggestion.
var line = root.Parse(args);
if (line.Action is ParseErrorAction && args.Any(static word => Redaction.Apply(word) != word))
{
    return ConsoleText.Complain(line.Errors[0].Message, ExitCodes.WrongSettings);
}

// No time limit, because each command stops its parts in order, with limits of their own.
return await line.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });

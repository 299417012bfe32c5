using System.CommandLine;
using CasPaxos.Strain;
using CasPaxos.Testing;

// Release 0.6, whose safeguards failed this application.
const string Release = "d069fe583e92676ff7f169aec70adaf567d9bccb";

var events = new Option<StrainEvent[]>("--events")
{
    Description = "The events. Each gets a new cluster.",
    DefaultValueFactory = static _ => Enum.GetValues<StrainEvent>(),
    AllowMultipleArgumentsPerToken = true,
};
var store = new Option<string>("--store")
{
    Description = "Our replicas: on the silos, or in MariaDB and PostgreSQL.",
    DefaultValueFactory = static _ => "embedded",
}.AcceptOnlyFromAmong("embedded", "adonet");
var only = new Option<string?>("--only")
{
    Description = "Runs one system. The judge takes the other one's results from --keep, if they are there.",
}.AcceptOnlyFromAmong("ours", "control");
var keep = new Option<DirectoryInfo?>("--keep")
{
    Description = "A folder that keeps the built application and the results. Delete it after a change.",
};
var release = new Option<bool>("--release")
{
    Description = "Uses the packages of release 0.6, on which the campaign fails. Needs the repository's history.",
};
var exempt = new Option<bool>("--exempt")
{
    Description = "The call filter lets our own calls pass. Without this, no stream works on 0.6.",
};
var seed = new Option<int>("--seed")
{
    Description = "Chooses the victims and the times.",
    DefaultValueFactory = static _ => 1,
};
var runs = new Option<int>("--runs")
{
    Description = "Runs each event so often on each system, and shows the medians. The judge sees every run.",
    DefaultValueFactory = static _ => 1,
};
var command = new RootCommand(
    "Runs one application with default settings on our packed packages and on Orleans' ADO.NET providers, under the " +
    "same events. The exit status is 1 if ours lose an acknowledged write, or are clearly worse.")
{
    events, store, only, keep, release, exempt, seed, runs,
};
command.Validators.Add(parsed =>
{
    if (parsed.GetResult(release)?.Implicit == false && parsed.GetResult(store)?.Tokens is [{ Value: "adonet" }])
    {
        parsed.AddError("Release 0.6 has no replicas in MariaDB. Leave out --release or --store.");
    }
});
command.SetAction(async parsed =>
{
    using var scratch = new TemporaryFolder("caspaxos-strain-");
    var ours = parsed.GetValue(store) == "adonet" ? Backing.AdoNet : Backing.Nodes;
    var campaign = new Campaign(
        parsed.GetValue(keep)?.FullName ?? scratch.PathOf(),
        ours,
        parsed.GetValue(release) ? Release : null,
        parsed.GetValue(seed))
    {
        ExemptsCasPaxos = parsed.GetValue(exempt),
        Runs = Math.Max(1, parsed.GetValue(runs)),
    };
    Backing[] systems = parsed.GetValue(only) switch
    {
        "ours" => [ours],
        "control" => [Backing.Control],
        _ => [ours, Backing.Control],
    };
    return await campaign.RunAsync([.. parsed.GetValue(events)!.Distinct()], systems) ? 0 : 1;
});
return await command.Parse(args).InvokeAsync();

using System.CommandLine;
using CasPaxos.Strain;
using CasPaxos.Testing;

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
    events, store, only, keep, seed, runs,
};
command.SetAction(async parsed =>
{
    using var scratch = new TemporaryFolder("caspaxos-strain-");
    var ours = parsed.GetValue(store) == "adonet" ? Backing.AdoNet : Backing.Nodes;
    var campaign = new Campaign(parsed.GetValue(keep)?.FullName ?? scratch.PathOf(), ours, parsed.GetValue(seed))
    {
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

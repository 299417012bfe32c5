using System.Text.RegularExpressions;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>The acts on locks and streams. Each has a neighbour beside its target, which must stay as it is.</summary>
internal sealed class CoordinationTasks(Site site, ExpectedData data, ClumsyOperator operating)
{
    private const string Free = "Nobody holds the lock";

    public async Task ChangeLocksAsync()
    {
        await using var holder = site.Nodes.StartCommand("elect job a --duration 60");
        await using var neighbour = site.Nodes.StartCommand("elect job2 b --duration 60");
        var token = await ReadTokenAsync(holder);
        await ReadTokenAsync(neighbour);
        await site.Nodes.RunAsync("put fenced/1 a");
        await operating.RunAsync(new($"fence fenced/1 --fence {token}"));
        await site.Nodes.RunAsync("put fenced/1 b", exitCode: 2);
        await operating.RunAsync(new("unlock job") { Typo = ("job", "jbo", Free), Done = Free });
        await operating.RunAsync(new("unfence --prefix fenced/ --existing"));
        await site.Nodes.RunAsync("put fenced/1 b");

        // This fails if the neighbour has lost its lock too.
        var session = Regex.Match(await site.Nodes.RunAsync("unlock job2"), @"(?<=session )\S+").Value;
        await neighbour.KillAsync();
        await operating.RunAsync(
            new($"session end {session}") { Typo = (session, session[1..], "session"), Done = "There is no session" });
        Expect.That(!(await site.Nodes.RunAsync("session list")).Contains(session), $"Session {session} goes on.");
    }

    /// <summary>The campaign does not answer the consumers, so each event becomes a dead letter.</summary>
    public async Task ChangeDeadLettersAsync()
    {
        const string Absent = "not found";
        foreach (var stream in new[] { "a", "b", "c" })
        {
            await Eventually.HoldsAsync(async () =>
                await Site.AskAsync(site.Nodes, Features.Streams, $"publish {stream} {data.NextValue()}") is not null);
        }

        var letters = await Eventually.ReachedAsync(ListLettersAsync, static found => found.Count >= 3);
        foreach (var (verb, id) in new[] { ("discard", letters[0]), ("resend", letters[1]) })
        {
            await operating.RunAsync(new($"streams {verb} {id} --provider streams")
            {
                Typo = ("provider streams", "provider stream", "The cluster has"),
                Done = Absent,
            });
        }

        // The event that was sent again fails again, under a new id.
        var left = await Eventually.ReachedAsync(
            ListLettersAsync, found => !found.Contains(letters[1]) && found.Except(letters).Any());
        Expect.That(
            !left.Contains(letters[0]) && letters.Skip(2).All(left.Contains),
            $"Of the dead letters {string.Join(' ', letters)}, these are left: {string.Join(' ', left)}");
    }

    private static async Task<string> ReadTokenAsync(SiloProcess leader) => (await Eventually.ReachedAsync(
        () => Task.FromResult(Regex.Match(leader.ReadLog(), @"(?m)^\S+(?=\n)")), static line => line.Success)).Value;

    private async Task<List<string>> ListLettersAsync() =>
    [
        .. Regex.Matches(await site.Nodes.RunAsync("streams dead-letters"), @"(?m)(?<=^streams +)\S+")
            .Select(static id => id.Value),
    ];
}

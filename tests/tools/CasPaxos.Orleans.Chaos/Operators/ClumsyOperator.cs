using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>What goes wrong with a command.</summary>
internal enum Mishap
{
    Kill,
    Twice,
    Typo,
    Elsewhere,
}

/// <summary>A command that is to take effect.</summary>
/// <param name="Line">The arguments of <c>caspaxos</c>.</param>
internal sealed record Order(string Line)
{
    /// <summary>A part of the line, its misspelling, and a pattern for the answer that leads to the mistake.</summary>
    public (string Right, string Wrong, string Hint)? Typo { get; init; }

    /// <summary>A pattern for the refusal which says that an earlier run has done the work; null for none.</summary>
    public string? Done { get; init; }

    /// <summary>
    /// A pattern for the answer of another cluster, if the line cannot fit one. Otherwise only
    /// <c>--expect-cluster</c> can tell them apart.
    /// </summary>
    public string? Foreign { get; init; }

    /// <summary>The cluster that is meant; null for the one under load.</summary>
    public GrowingNodes? Cluster { get; init; }

    /// <summary>False if it only works on files, so that it cannot reach another cluster.</summary>
    public bool NeedsCluster { get; init; } = true;
}

/// <summary>Has one mishap with each command, and then does only what the messages advise.</summary>
internal sealed class ClumsyOperator(Site site, ExpectedData data, Random random, Mishap[] mishaps)
{
    private const int TriesMax = 6;

    /// <summary>Patterns of advice, each with the command that must come before the repetition.</summary>
    private static readonly (string Advice, string? First)[] Remedies =
    [
        ("'caspaxos cluster resume'|Finish or abort it first", "cluster resume"),
        ("(?i)repeat (the command|this one)|try again|run (it|the init) again|decide again", null),
        ("The node deletes it when", null),
    ];

    /// <summary>Answers that would mislead an operator. The campaign goes on, and fails at its end.</summary>
    public ConcurrentQueue<string> Complaints { get; } = [];

    /// <exception cref="InvalidOperationException">It cannot be made to work, or has changed other data.</exception>
    public async Task RunAsync(Order order)
    {
        var possible = Array.FindAll(mishaps, mishap => mishap switch
        {
            Mishap.Typo => order.Typo is not null,
            Mishap.Elsewhere => order.NeedsCluster,
            _ => true,
        });
        Mishap? mishap = possible is [] ? null : possible[random.Next(possible.Length)];
        Console.WriteLine($"{DateTime.Now:HH:mm:ss} {mishap,-9} {order.Line}");
        var cluster = order.Cluster ?? site.Nodes;
        switch (mishap)
        {
            case Mishap.Twice:
                await Task.WhenAll(InsistAsync(cluster, order, mayBeDone: true), InsistAsync(cluster, order, true));
                return;
            case Mishap.Kill:
                await KillAsync(cluster, order.Line);
                break;
            case Mishap.Typo when order.Typo is var (right, wrong, hint):
                await RequireRefusalAsync(cluster, order.Line.Replace(right, wrong, StringComparison.Ordinal), hint);
                await data.CheckAsync();
                break;
            case Mishap.Elsewhere:
                await RequireRefusalAsync(
                    site.Other,
                    order.Foreign is null ? $"{order.Line} --expect-cluster {site.ClusterId}" : order.Line,
                    order.Foreign ?? "correct the id of the cluster");
                await site.RequireOtherUnchangedAsync();
                break;
        }

        await InsistAsync(cluster, order, mayBeDone: mishap == Mishap.Kill);
    }

    public void Complain(string complaint)
    {
        Console.WriteLine($"    PROBLEM {complaint}");
        Complaints.Enqueue(complaint);
    }

    private static async Task<(int Code, string Output)> TryAsync(GrowingNodes cluster, string line)
    {
        await using var command = cluster.StartCommand(line);
        var code = await command.WaitForExitAsync(TimeSpan.FromMinutes(15)); // A purge outwaits a killed backup.
        var output = command.ReadLog().Trim();
        if (code != 0)
        {
            Console.WriteLine($"    exit code {code}: {output.Split('\n')[^1]}");
        }

        return (code, output);
    }

    private async Task InsistAsync(GrowingNodes cluster, Order order, bool mayBeDone)
    {
        for (var tries = 1; ; tries++)
        {
            var (code, output) = await TryAsync(cluster, order.Line);
            if (code == 0 || ((mayBeDone || tries > 1) && order.Done is { } done && Regex.IsMatch(output, done)))
            {
                return;
            }

            var (advice, first) = Array.Find(Remedies, remedy => Regex.IsMatch(output, remedy.Advice));
            Note(advice is not null, $"'{order.Line}' has failed, and names no remedy: {output}");
            Expect.That(tries < TriesMax, $"The remedy of '{order.Line}' does not help: {output}");
            await (first is null ? Task.Delay(TimeSpan.FromSeconds(tries)) : TryAsync(cluster, first));
        }
    }

    private async Task RequireRefusalAsync(GrowingNodes cluster, string line, string hint)
    {
        var (code, output) = await TryAsync(cluster, line);
        Note(code != 0, $"'{line}' was not refused: {output}");
        Note(Regex.IsMatch(output, hint), $"'{line}' was refused without the hint '{hint}': {output}");
    }

    /// <summary>Kills it at its first or second line, or a moment after it has connected.</summary>
    private async Task KillAsync(GrowingNodes cluster, string line)
    {
        // On one machine, a command warns of the shared server as soon as it has connected.
        var (lines, delay) = (random.Next(3), random.Next(500));
        await using var command = cluster.StartCommand(line);
        while (command.Id is not null && (command.ReadLog() is "" || CountLines(command.ReadLog()) < lines))
        {
            await Task.Delay(5);
        }

        await Task.Delay(lines == 0 ? delay : 0);
        Console.WriteLine(command.Id is null ? "    ended before the kill" : $"    killed after {lines} lines");
        await command.KillAsync();

        static int CountLines(string output) =>
            output.Split('\n').Count(static one => one != "" && !one.StartsWith("Warning", StringComparison.Ordinal));
    }

    private void Note(bool holds, string otherwise)
    {
        if (!holds)
        {
            Complain(otherwise);
        }
    }
}

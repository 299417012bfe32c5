using Spectre.Console;

namespace CasPaxos.Bench;

/// <summary>Prints a table that compares the measurements of a system with those of its peers.</summary>
internal sealed class Report(string bench, JsonLines json)
{
    private readonly Table _table = new Table().AddColumns(
        "op", "clients", "system", "ops/s", "ratio", "p50 ms", "p99 ms", "errors", "unknown", "CPU us an op");

    /// <summary>Adds a row for a system, and one for each of its peers.</summary>
    /// <param name="op">The operation.</param>
    /// <param name="concurrency">The number of concurrent operations; null for an open loop.</param>
    /// <param name="name">The system that is compared with the others.</param>
    /// <param name="ours">Its measurement.</param>
    /// <param name="peers">The other systems and their measurements.</param>
    public void Add(
        string op, int? concurrency, string name, Measurement ours, params (string Name, Measurement Load)[] peers)
    {
        AddRow(op, concurrency, name, ours, ratio: null);
        foreach (var (peer, theirs) in peers)
        {
            var ratio = Math.Round(ours.OpsPerSecond / theirs.OpsPerSecond, 2);
            AddRow(op, concurrency, peer, theirs, ratio);
            json.Add(new
            {
                bench,
                op,
                concurrency,
                ops_per_s = Math.Round(ours.OpsPerSecond),
                p50_ms = ours.Latency(50),
                p99_ms = ours.Latency(99),
                errors = ours.Errors,
                unknown = ours.Unknown,
                cpu_us = ours.Cpu,
                peer,
                peer_ops_per_s = Math.Round(theirs.OpsPerSecond),
                peer_p50_ms = theirs.Latency(50),
                peer_p99_ms = theirs.Latency(99),
                peer_errors = theirs.Errors,
                peer_unknown = theirs.Unknown,
                peer_cpu_us = theirs.Cpu,
                ratio,
            });
        }
    }

    public void Print()
    {
        AnsiConsole.Profile.Width = Math.Max(AnsiConsole.Profile.Width, 160); // The default width is too small.
        AnsiConsole.Write(_table);
    }

    private void AddRow(string op, int? concurrency, string system, Measurement load, double? ratio)
    {
        var cpu = string.Join(", ", load.Cpu.Select(group => $"{group.Key} {group.Value:N0}"));
        _table.AddRow(
            op,
            $"{concurrency}",
            system,
            $"{load.OpsPerSecond:N0}",
            $"{ratio:N2}",
            $"{load.Latency(50):N2}",
            $"{load.Latency(99):N2}",
            $"{load.Errors}",
            $"{load.Unknown}",
            cpu);
        var clients = concurrency is null ? "" : $" {concurrency} clients,";
        Console.Error.WriteLine($"{op},{clients} {system}: {load.OpsPerSecond:N0}/s {load.Failure}");
    }
}

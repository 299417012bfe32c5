using System.Text.RegularExpressions;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Operators;

/// <summary>A line of <c>caspaxos cluster show</c>.</summary>
internal sealed record ShownMember(string Slot, string Address, string Team, string Share);

/// <summary>The application on two teams and a spare, and another cluster that has the same secret.</summary>
internal sealed partial class Site : IAsyncDisposable
{
    private const int Members = 6;

    private readonly TemporaryFolder _folder = new("caspaxos-operators-");
    private string _otherAtStart = "";

    public GrowingNodes Nodes { get; } = NewCluster(Members + 1);

    public GrowingNodes Other { get; } = NewCluster(1);

    public string ClusterId { get; private set; } = "";

    public static GrowingNodes NewCluster(int nodes) => new(
        nodes,
        ApplicationCluster.SettingsFor(
            [Features.States, Features.Journals, Features.Baskets, Features.Streams], isHurried: false, network: null))
    {
        Program = ApplicationCluster.Present,
    };

    public async Task StartAsync()
    {
        await Nodes.CreateAsync(Members, "init --teams 2");
        await Task.WhenAll(Nodes.StartAsync(Members + 1), Other.CreateAsync(1));
        await Nodes.Silos[Members].WaitUntilReadyAsync();
        await Other.RunAsync($"put {ExpectedData.Prefix}1 other");
        ClusterId = IdOfCluster().Match(await Nodes.RunAsync("cluster show")).Value;
        _otherAtStart = await DescribeOtherAsync();
    }

    public async Task RequireOtherUnchangedAsync()
    {
        var now = await DescribeOtherAsync();
        Expect.That(now == _otherAtStart, $"The other cluster has changed from {_otherAtStart} to {now}");
    }

    public string NewFile() => _folder.PathOf($"{Guid.NewGuid().ToString()[..8]}.jsonl");

    /// <summary>Returns the members that neither join nor leave.</summary>
    public async Task<List<ShownMember>> ShowAsync() =>
    [
        .. LineOfMember().Matches(await Nodes.RunAsync("cluster show")).Select(static line => line.Groups)
            .Select(static cells => new ShownMember(cells[1].Value, cells[2].Value, cells[3].Value, cells[4].Value)),
    ];

    /// <summary>Waits until a spare is ready, and returns its address.</summary>
    public async Task<string> FindSpareAsync() => ReadySpare()
        .Match(await Eventually.ReachedAsync(() => Nodes.RunAsync("cluster auto"), ReadySpare().IsMatch)).Value;

    /// <summary>Calls a grain through a random silo. Returns null if the outcome is unknown.</summary>
    public static async Task<string?> AskAsync(GrowingNodes cluster, string workload, string request) =>
        (await cluster.Silos.Shuffle().First().AskAsync(workload, request)).Answer;

    public async ValueTask DisposeAsync()
    {
        await Nodes.DisposeAsync();
        await Other.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Returns its history, and the ETags of the registers that its own silo does not write.</summary>
    private async Task<string> DescribeOtherAsync() => await Other.RunAsync("cluster history") + string.Join(
        '\n',
        Regex.Matches(await Other.RunAsync("list"), "(?m)^(kept|fenced|grains/caspaxos-test|caspaxos/logs/audit).*"));

    [GeneratedRegex("(?<=Cluster )[0-9a-f-]{36}")]
    private static partial Regex IdOfCluster();

    [GeneratedRegex(@"(?m)^(\d+) +(http\S+) +member +(?:\d +)??(\d+) +([\d.]+) %")]
    private static partial Regex LineOfMember();

    [GeneratedRegex(@"http\S+(?= +spare +ready)")]
    private static partial Regex ReadySpare();
}

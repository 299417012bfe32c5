namespace CasPaxos.Orleans.Chaos;

/// <summary>The samples of one figure, at equal distances.</summary>
/// <param name="IsSize">False for a figure that follows the machine's other work, and is only shown.</param>
internal sealed record Series(string Name, bool IsSize)
{
    private const double GrowthMax = 1.2;

    public List<double> Values { get; init; } = [];

    /// <summary>The first quarter fills the caches. A mean evens out the cycles of sweeps.</summary>
    public bool KeepsGrowing => IsSize && MeanOf(quarter: 4) > GrowthMax * MeanOf(quarter: 2);

    public override string ToString() =>
        $"{Name}: {MeanOf(quarter: 2):N2} in the second quarter, and {MeanOf(quarter: 4):N2} in the last";

    private double MeanOf(int quarter) =>
        Values[(Values.Count * (quarter - 1) / 4)..(Values.Count * quarter / 4)].DefaultIfEmpty().Average();
}

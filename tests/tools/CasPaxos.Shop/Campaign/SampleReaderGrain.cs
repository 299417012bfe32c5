using System.Globalization;
using CasPaxos.Orleans;

namespace CasPaxos.Shop;

/// <summary>Judges the samples in the view of its silo. Each activation serves one call.</summary>
public interface ISampleReaderGrain : IGrainWithGuidKey
{
    /// <summary>A silo whose culture is among the judged ones only names it.</summary>
    [ResponseTimeout("00:03:00")]
    Task<(string Culture, List<string> Differences)> CompareAsync(int seed, HashSet<string> judged);
}

[global::Orleans.Placement.RandomPlacement]
public sealed class SampleReaderGrain(IGrainView<SampleDb> view) : Grain, ISampleReaderGrain
{
    public async Task<(string Culture, List<string> Differences)> CompareAsync(int seed, HashSet<string> judged)
    {
        DeactivateOnIdle();
        var culture = $"{CultureInfo.CurrentCulture} {TimeZoneInfo.Local.Id}";
        return (culture, judged.Contains(culture)
            ? []
            : await new SampleJudge(GrainFactory).CompareViewAsync(view, seed, queries: 60, CancellationToken.None));
    }
}

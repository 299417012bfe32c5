using System.Globalization;
using CasPaxos.Orleans;

namespace CasPaxos.Shop;

/// <summary>Judges the samples in the view of its silo. Each activation serves one call.</summary>
public interface ISampleReaderGrain : IGrainWithGuidKey
{
    [ResponseTimeout("00:03:00")]
    Task<(string Culture, List<string> Differences)> CompareAsync(int seed);
}

[global::Orleans.Placement.RandomPlacement]
public sealed class SampleReaderGrain(IGrainView<SampleDb> view) : Grain, ISampleReaderGrain
{
    public async Task<(string Culture, List<string> Differences)> CompareAsync(int seed)
    {
        DeactivateOnIdle();
        return (
            $"{CultureInfo.CurrentCulture} {TimeZoneInfo.Local.Id}",
            await new SampleJudge(GrainFactory).CompareViewAsync(view, seed, queries: 60, CancellationToken.None));
    }
}

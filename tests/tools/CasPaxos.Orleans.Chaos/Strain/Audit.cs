using CasPaxos.Orleans.Testing;
using Store;

namespace CasPaxos.Orleans.Chaos.Strain;

/// <summary>Looks for the acknowledged requests in the storage.</summary>
internal sealed class Audit(StrainSite site, Load load)
{
    /// <summary>Orleans' ADO.NET streams deliver an event again after a minute.</summary>
    private static readonly TimeSpan EventPatience = TimeSpan.FromSeconds(70);

    /// <summary>For grains that must deactivate before they show what is stored.</summary>
    private static readonly TimeSpan StatePatience = TimeSpan.FromSeconds(12);

    /// <summary>The silos that an event has ended without an orderly stop. Their unwritten changes are gone.</summary>
    public HashSet<int> Crashed { get; } = [];

    /// <summary>Looks again and again, until nothing is missing, or no more turns up.</summary>
    /// <returns>How many are missing, and when one has turned up last that the first look had missed.</returns>
    public async Task<(int Missing, TimeSpan? FoundAt)> RunAsync(Kind kind)
    {
        var isWrittenLate = kind is Kind.Draft or Kind.Picture or Kind.Poller;
        var missing = await FindMissingAsync(kind, [
            .. from one in load.Acknowledged
               where one.Kind == kind && kind != Kind.Look && !(isWrittenLate && Crashed.Contains(one.Silo))
               select one.Number]);
        var patience = kind is Kind.Shipment or Kind.Parcel ? EventPatience : StatePatience;
        TimeSpan? foundAt = null;
        for (var began = load.Now; missing.Length > 0 && load.Now - (foundAt ?? began) < patience;)
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            var left = await FindMissingAsync(kind, missing);
            (foundAt, missing) = (left.Length < missing.Length ? load.Now : foundAt, left);
        }

        return (missing.Length, foundAt);
    }

    /// <summary>Waits until all acknowledged alarms have rung, or no more do.</summary>
    public async Task<int> CountSilentAlarmsAsync()
    {
        var silent = load.Acknowledged.Where(static one => one.Kind == Kind.Alarm).Select(static one => one.Number)
            .ToHashSet();
        for (var rungAt = load.Now; silent.Count > 0 && load.Now - rungAt < EventPatience; await Task.Delay(500))
        {
            var before = silent.Count;
            silent.ExceptWith(await TakeRungAlarmsAsync());
            rungAt = silent.Count < before ? load.Now : rungAt;
        }

        return silent.Count;
    }

    /// <summary>Returns the alarms that have rung since the last call.</summary>
    public async Task<IEnumerable<int>> TakeRungAlarmsAsync() =>
        (await Task.WhenAll(site.Silos.Select(static silo => AskAsync(silo, "rung", numbers: null))))
            .SelectMany(static alarms => alarms ?? []);

    private static async Task<int[]?> AskAsync(SiloProcess silo, string path, int[]? numbers)
    {
        try
        {
            return await (await StrainSite.PostAsync(silo, path, numbers)).ReadFromJsonAsync<int[]>();
        }
        catch (HttpRequestException)
        {
            return null; // The silo has ended, and is started again.
        }
    }

    private async Task<int[]> FindMissingAsync(Kind kind, int[] numbers) =>
        numbers is [] ? [] : await AskAsync(site.ChooseEntrance(), $"missing/{kind}", numbers) ?? numbers;
}

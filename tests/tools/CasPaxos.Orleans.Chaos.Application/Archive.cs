using System.Security.Cryptography;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Storage;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>
/// Many states of 1 KiB, which are rarely used. The requests are "fill DOSSIER...", "set DOSSIER NUMBER", "sum" and
/// "health".
/// </summary>
internal sealed class Archive : IFeature
{
    public const string State = "dossier";

    /// <summary>No state expires within a campaign, but a sweep has to list them all.</summary>
    private static readonly TimeSpan Age = TimeSpan.FromHours(12);

    public void Configure(ISiloBuilder silo)
    {
        ExpiringStorage.Add(silo, Features.Archive, nameof(DossierGrain), State, Age);
        silo.Services.AddHealthChecks().AddCasPaxos(Features.Archive);
    }

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        var grains = services.GetRequiredService<IGrainFactory>();
        switch (words)
        {
            case ["fill", .. var ids]:
                var storage = services.GetRequiredKeyedService<IGrainStorage>(Features.Archive);
                await Task.WhenAll(ids.Select(id =>
                    storage.WriteStateAsync(State, Find(id).GetGrainId(), new GrainState<Dossier>(Dossier.Of(0)))));
                return "";
            case ["set", var id, var number]:
                return $"{await Find(id).SetAsync(Features.Parse(number))}";
            case ["health"]:
                var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
                return $"{report.Status}: {report.Entries[$"{Features.Archive}-ready"].Description}";
            default:
                var (count, sum) = await services.GetRequiredService<IGrainStateLister>()
                    .ListAsync<Dossier>(new(typeof(IDossierGrain), State) { StorageName = Features.Archive })
                    .AggregateAsync((0L, 0L), static (all, one) => (all.Item1 + 1, all.Item2 + one.State!.Number));
                return $"{count} {sum}";
        }

        IDossierGrain Find(string id) => grains.GetGrain<IDossierGrain>(Features.Parse(id));
    }
}

public sealed record Dossier(long Number, string Text)
{
    public static Dossier Of(long number) => new(number, Convert.ToBase64String(RandomNumberGenerator.GetBytes(690)));
}

public interface IDossierGrain : IGrainWithIntegerKey
{
    /// <returns>The number before; -1 if no state was stored.</returns>
    Task<long> SetAsync(long number);
}

public sealed class DossierGrain([PersistentState(Archive.State, Features.Archive)] IPersistentState<Dossier> dossier)
    : Grain, IDossierGrain
{
    public async Task<long> SetAsync(long number)
    {
        DeactivateOnIdle();
        var before = dossier.RecordExists ? dossier.State.Number : -1;
        dossier.State = Dossier.Of(number);
        await dossier.WriteStateAsync();
        return before;
    }
}

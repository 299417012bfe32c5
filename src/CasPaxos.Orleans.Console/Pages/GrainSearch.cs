using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>What the type and the id in a search form may mean.</summary>
/// <param name="Grains">The grains, or their types if the id is empty.</param>
/// <param name="Hashed">The states of these grains whose names are too long for a key.</param>
internal sealed record GrainSearch(List<SelectedGrain> Grains, List<(ListedRegister Register, GrainOwner Owner)> Hashed)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>True if generic types and hashed states may be missing.</summary>
    public bool IsPartial { get; private init; }

    /// <summary>Unlike the command line, a silo knows which types its classes have.</summary>
    public static GrainSelector ReadSelector(Visit visit, IServiceProvider services) =>
        GrainSelector.Of(ListNames(visit, services), visit.Query("id"));

    public static async Task<GrainSearch> RunAsync(Visit visit, string serviceId, IServiceProvider services)
    {
        var selector = ReadSelector(visit, services);
        var named = ListNames(visit, services).ConvertAll(GrainType.Create);
        var search = new GrainSearch([.. selector.ListCandidates(serviceId, named)], []);
        if (!visit.IsAdmin || !visit.Caller.May(AccessRights.Read, ""))
        {
            return search; // The rest reads the keys of all types.
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(visit.Aborted);
        limit.CancelAfter(Patience);
        try
        {
            var stored = new StoredGrains(services.GetRequiredService<IRegisterClient>());
            var storages = GrainsPage.PrefixesOf(services.GetServices<ReservedPrefix>());
            var service =
                await stored.ReadServiceAsync(serviceId, [.. storages.Select(static one => one[..^1])], limit.Token);
            search = search with { Grains = [.. selector.ListCandidates(serviceId, named.Union(service.Types))] };
            if (!selector.IsWholeType)
            {
                search.Hashed.AddRange(await stored.ListHashedAsync(service, limit.Token)
                    .Where(one => selector.ListCandidates(serviceId, one.Owner.Id.Type)
                        .Any(grain => grain.Id == one.Owner.Id))
                    .ToListAsync(limit.Token));
            }

            return search;
        }
        catch (Exception failure) when (failure is RegisterException or OperationCanceledException)
        {
            // One team may be silent, and the grains on the others must be shown all the same.
            return search with { IsPartial = true };
        }
    }

    private static List<string> ListNames(Visit visit, IServiceProvider services) =>
        [visit.Query("type"), .. StateCodec.FindTypes(visit.Query("type").Trim(), services)];
}

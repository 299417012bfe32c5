using System.Globalization;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>What the type and the id in a search form may mean. Either may be empty.</summary>
internal sealed class GrainSearch
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly GrainEvidence _evidence = new();
    private readonly string _service;

    private GrainSearch(string service) => _service = service;

    /// <summary>The grains, or their types if the id is empty. Those that only resemble the text come last.</summary>
    public List<SelectedGrain> Grains { get; private set; } = [];

    /// <summary>The states of these grains whose names are too long for a key.</summary>
    public List<(ListedRegister Register, GrainOwner Owner)> Hashed { get; } = [];

    /// <summary>True if generic types and hashed states may be missing.</summary>
    public bool IsPartial { get; private set; }

    public static GrainSelector ReadSelector(Visit visit, IServiceProvider services) =>
        GrainSelector.Of(ListNames(visit, services), visit.Query("id"));

    public static async Task<GrainSearch> RunAsync(Visit visit, string serviceId, IServiceProvider services)
    {
        var search = new GrainSearch(serviceId);
        search.Select(visit, ListNames(visit, services), stored: []);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(visit.Aborted);
        limit.CancelAfter(Patience);
        try
        {
            // That reads the keys of all types.
            await (visit.IsAdmin && visit.Caller.May(AccessRights.Read, "")
                ? search.SurveyAsync(visit, services, limit.Token)
                : Task.CompletedTask);
        }
        catch (Exception failure) when (failure is RegisterException or OperationCanceledException)
        {
            // One team may be silent, and the grains on the others must be shown all the same.
            search.IsPartial = true;
        }

        return search;
    }

    /// <summary>Returns an id as C# writes it. Orleans writes the integer 10 as A.</summary>
    public string AsTyped(GrainType type, string id)
    {
        if (_evidence.KindOf(_service, type) != KeyForm.Integer || !GrainSpellings.IsWrittenInteger(id))
        {
            return id;
        }

        var digits = id.Split('+')[0];
        var number = long.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
        return number.ToString(CultureInfo.InvariantCulture) + id[digits.Length..];
    }

    /// <summary>Names an id for people, and also as logs and keys have it if that differs.</summary>
    public string Describe(GrainType type, string id) =>
        AsTyped(type, id) is var typed && typed != id ? $"{typed} (stored as {id})" : id;

    /// <summary>Unlike the command line, a silo knows which types its classes have.</summary>
    private static List<string> ListNames(Visit visit, IServiceProvider services)
    {
        if (visit.Query("type").Trim() is [_, ..] type)
        {
            return [type, .. StateCodec.FindTypes(type, services)];
        }

        var resolver = services.GetRequiredService<GrainTypeResolver>();
        return
        [
            .. services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
                .Select(one => $"{resolver.GetGrainType(one)}"),
        ];
    }

    private async Task SurveyAsync(Visit visit, IServiceProvider services, CancellationToken stop)
    {
        var registers = services.GetRequiredService<IRegisterClient>();
        var stored = new StoredGrains(registers);
        var storages = GrainsPage.PrefixesOf(services.GetServices<ReservedPrefix>());
        var service = await stored.ReadServiceAsync(_service, [.. storages.Select(static one => one[..^1])], stop);
        _evidence.Declare(
            (await DeclaredKeys.In(services.GetRequiredService<SiloRegisters>().Client).ReadAsync(stop)).Value);
        var others = string.IsNullOrWhiteSpace(visit.Query("type")) ? service.Types : [];
        var selector = Select(
            visit, [.. ListNames(visit, services).Union(others.Select(static type => $"{type}"))], service.Types);
        if (!selector.IsWholeType)
        {
            Hashed.AddRange(await stored.ListHashedAsync(service, stop)
                .Where(one => selector.ListCandidates(_service, one.Owner.Id.Type)
                    .Any(grain => grain.Id == one.Owner.Id))
                .ToListAsync(stop));
        }
    }

    private GrainSelector Select(Visit visit, List<string> names, IEnumerable<GrainType> stored)
    {
        var selector = GrainSelector.Of(names, visit.Query("id")).With(_evidence);
        Grains = [.. selector.ListCandidates(_service, names.Select(GrainType.Create).Union(stored))
            .OrderByDescending(selector.Names)];
        return selector;
    }
}

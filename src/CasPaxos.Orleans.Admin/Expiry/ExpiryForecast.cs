using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>What expiry would do in one storage.</summary>
/// <param name="Stored">The silos' record.</param>
/// <param name="Tried">Their settings with the age to try.</param>
/// <param name="Counts">The states.</param>
/// <param name="Service">Has the stored types.</param>
internal sealed record StorageForecast(
    ExpiryRecord Stored, ExpirySettings Tried, List<ExpiryCount> Counts, StoredService Service);

/// <summary>Says what a setting of expiry would delete, by the rules of the sweep. It changes nothing.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="request">The states, and the age to try.</param>
/// <param name="onUnreadable">Learns of each register that cannot be read.</param>
internal sealed class ExpiryForecast(
    RegisterClient registers, ExpiryPreviewRequest request, Action<UnreadableRegister> onUnreadable)
{
    /// <summary>Learns when each state is due.</summary>
    public Action<string, DateTimeOffset>? OnDue { get; init; }

    /// <param name="serviceId">Null for all services.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task<List<StorageForecast>> RunAsync(string? serviceId, CancellationToken stop)
    {
        var records = await new ExpiryControl(registers, serviceId, request.Storage).ReadAsync(stop);
        records.RemoveAll(static one => one.Settings.IsOfRegisters);
        if (records is [] && request.ExpireAfter is null)
        {
            throw new AdminException(
                AdminFailure.NotFound, "The silos have no setting of expiry for such a storage. Try one with --after.");
        }

        var prefix = request.KeyPrefix?.TrimEnd('/');
        var unset = new ExpirySettings(
            serviceId ?? "default",
            request.Storage ?? "Default",
            prefix ?? ReservedKeys.Grains.TrimEnd('/'),
            IsMoving: false,
            Rules: []);
        var storages = new List<StorageForecast>();
        foreach (var stored in records.DefaultIfEmpty(new ExpiryRecord(unset)))
        {
            if (prefix is not null && prefix != stored.Settings.KeyPrefix)
            {
                throw AdminException.Invalid(
                    $"{ExpiryControl.NameOf(stored.Settings)} has another KeyPrefix than {ShellText.Quote(prefix)}. " +
                    "Name the storage with --storage.");
            }

            storages.Add(await ForecastAsync(stored, stop));
        }

        return storages;
    }

    private async Task<StorageForecast> ForecastAsync(ExpiryRecord stored, CancellationToken stop)
    {
        var settings = stored.Settings;
        var service = await new StoredGrains(registers).ReadServiceAsync(settings.Service, [settings.KeyPrefix], stop);
        string?[] types = request.GrainType is null ? [null] :
        [
            .. GrainSelector.ReadType(request.GrainType, GrainNotation.Any).ListCandidates(service.Id, service.Types)
                .Select(static grain => ScannedState.NameOf($"{grain.Type}")).Distinct(),
        ];
        var rules = request.ExpireAfter is { } age ? types.Select(one => new AgeRule(one, request.StateName, age)) : [];
        var tried = settings with { Rules = [.. rules.UnionBy(settings.Rules, static one => (one.Type, one.State))] };
        return new(stored, tried, await CountAsync(stored with { Settings = tried }, types, stop), service);
    }

    private async Task<List<ExpiryCount>> CountAsync(ExpiryRecord record, string?[] types, CancellationToken stop)
    {
        var now = registers.Time.GetUtcNow();
        var scope = record.Settings with { Rules = [.. types.Select(one => new AgeRule(one, null, AgeRule.AgeMin))] };
        var counts = new Dictionary<(string, string), ExpiryCount>();
        await foreach (var state in scope.ListScopes().ToAsyncEnumerable().SelectMany(one => ListAsync(one, stop))
            .Where(one => types is [null] || types.Contains(one.Type))
            .Where(one => (request.StateName ?? one.State) == one.State))
        {
            if (!counts.TryGetValue((state.Type, state.State), out var count))
            {
                counts[(state.Type, state.State)] = count = new() { Type = state.Type, State = state.State };
            }

            var left = state.FindTimeLeft(record);
            count.Add(left);
            if (left is not null)
            {
                OnDue?.Invoke(state.Register.Key.Text, now + left.Value);
            }
        }

        return [.. counts.Values.OrderBy(static one => $"{one.Type}/{one.State}", StringComparer.Ordinal)];
    }

    private async IAsyncEnumerable<ScannedState> ListAsync(
        SweepScope scope, [EnumeratorCancellation] CancellationToken stop)
    {
        var query = new ListQuery(scope.Prefix) { WithValues = true, KeepsPacked = true };
        await foreach (var register in registers.ListReadableAsync(query, onUnreadable, stop))
        {
            ScannedState? state = null;
            try
            {
                state = await ScannedState.ReadAsync(registers, register, stop);
            }
            catch (InvalidDataException failure)
            {
                onUnreadable(new(register.Key, failure.Message));
            }

            if (state is not null)
            {
                yield return state;
            }
        }
    }
}

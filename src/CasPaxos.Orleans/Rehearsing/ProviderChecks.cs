using System.Collections;
using System.Collections.Concurrent;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>
/// Finds the reminders, durable collections, jobs, stream events and subscriptions that the build would not find. Safe
/// for concurrent use.
/// </summary>
internal sealed class ProviderChecks(RehearsedBuild build, FindingTally tally)
{
    public const string SubscriptionsType = "pubsubrendezvous";

    private static readonly Observation OtherFormat =
        Observation.NotChecked("The journal is not in Orleans' JSON format, so its collections or jobs are unknown.");

    private readonly bool _hasReminders = build.Registered.IsOurs("IReminderTable");
    private readonly bool _hasJobs = build.Registered.Has("ILocalDurableJobManager");
    private readonly ConcurrentDictionary<Type, HashSet<string>> _collections = [];
    private readonly ConcurrentDictionary<(string Call, string Service, string Name), string?> _absences = [];

    private readonly ConcurrentDictionary<(string Prefix, string Service, string Provider), (IStateCheck?, string?)>
        _subscriptions = [];

    private GrainClasses Classes => build.Classes;

    public void CheckReminder(GrainOwner reminder)
    {
        if (IsOwn(reminder.Service, reminder.Id))
        {
            var absence = _hasReminders
                ? FindAbsence("CasPaxosReminderOptions", reminder.Service, "", "UseCasPaxosReminders")
                : "This build keeps its reminders elsewhere, or has none.";
            tally.Add(reminder.Id, absence is not null
                ? [new(FindingKind.Unclaimed, "", "reminders", absence)]
                : Classes.CheckTarget(reminder.Service, reminder.Id, "reminders", "IRemindable"));
        }
    }

    /// <summary>Checks the journal of a grain's durable collections, or of a shard of jobs.</summary>
    public async Task CheckJournalAsync(Log log, LogState state, CancellationToken stop)
    {
        if (!GrainLogNames.TryParseJournal(state.Name, out var name))
        {
            tally.Add("", state.Name, [Observation.NotChecked("The name of this journal shows no grain.")]);
            return;
        }

        var hasJobs = GrainKeys.IsJobShard(name.Grain);
        if (!IsOwn(name.Service, name.Grain))
        {
            return;
        }

        var journal = await StoredJournal.ReadAsync(log, state, hasJobs, stop);
        var absence = FindAbsence("CasPaxosJournalOptions", name.Service, name.Storage, "AddCasPaxosJournalStorage")
            ?? (hasJobs && !_hasJobs ? "This build runs no jobs." : null);
        if (!hasJobs)
        {
            CheckCollections(name.Service, name.Grain, journal, absence);
            return;
        }

        Observation[] lost = absence is null ? [] : [new(FindingKind.Unclaimed, "", "jobs", absence)];
        tally.Add("", state.Name, journal is null ? [OtherFormat, .. lost] : []);
        foreach (var grain in journal?.JobTargets ?? [])
        {
            tally.Add(grain, [.. lost, .. Classes.CheckTarget(name.Service, grain, "jobs", "IDurableJobHandler")]);
        }
    }

    /// <summary>Checks a queue or a dead letter.</summary>
    public async Task CheckEventsAsync(ProviderName provider, Log log, LogState state, CancellationToken stop)
    {
        if (Classes.FindOtherService(provider.ServiceId) is { } other)
        {
            tally.Add("", state.Name, [other]);
            return;
        }

        tally.CountOther();
        var absence = FindAbsence("CasPaxosStreamOptions", provider.ServiceId, provider.Name, "AddCasPaxosStreams");
        tally.Add("", state.Name, absence is null
            ? await build.Services.GetRequiredKeyedService<IJournalCheck>(provider.Name).RunAsync(log, state, stop)
            : state.Next == state.First ? []
            : [new(FindingKind.Unclaimed, "", $"streams.{provider.Name}", $"It has events. {absence}")]);
    }

    /// <summary>Checks the state in which Orleans keeps the subscriptions of a stream.</summary>
    /// <param name="name">The key of its grain begins with the name of the stream provider.</param>
    /// <param name="record">The state.</param>
    public void CheckSubscriptions(GrainStateName name, GrainStateRecord record)
    {
        if (!IsOwn(name.Service, name.Grain))
        {
            return;
        }

        var provider = $"{name.Grain.Key}".Split('/')[0];
        var (check, absence) = _subscriptions.GetOrAdd((name.Prefix, name.Service, provider), _ =>
            Classes.FindClass(name.Grain.Type)?.Assembly.GetType("Orleans.Streams.PubSubGrainState") is { } state
            && build.Registered.Has("IStreamProvider", provider)
                ? build.FindSubscriptions(name, provider, state)
                : (null, $"This build has no stream provider '{provider}'."));
        if (check is null)
        {
            var lost = new Observation(
                FindingKind.Unclaimed, "", $"streams.{provider}", $"It has subscriptions. {absence}");
            tally.Add("", $"{name.Grain.Type}/{GrainStateKey.Escape(name.Grain.Key.AsSpan())}", [lost]);
            return;
        }

        if (ListConsumers(check, record) is not { } consumers)
        {
            tally.Add(name.Grain, [new(FindingKind.Refused, "", "", "Its subscriptions cannot be read.")]);
            return;
        }

        foreach (var consumer in consumers.Where(static one => !one.IsClient() && !one.IsSystemTarget()))
        {
            tally.Add(consumer, Classes.CheckTarget(name.Service, consumer, "subscriptions"));
        }
    }

    /// <returns>Null if the record cannot be read.</returns>
    private static List<GrainId>? ListConsumers(IStateCheck check, GrainStateRecord record)
    {
        object? state;
        try
        {
            state = check.Load(record);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return null;
        }

        var subscriptions = (IEnumerable?)state?.GetType().GetProperty("Consumers")!.GetValue(state);
        return [.. from object one in subscriptions ?? Array.Empty<object>()
                   select (GrainId)one.GetType().GetField("Consumer")!.GetValue(one)!];
    }

    private void CheckCollections(string service, GrainId named, StoredJournal? journal, string? absence)
    {
        if (journal?.Collections.Any() == false)
        {
            return;
        }

        // The name of a journal does not show at which slash the type ends.
        var grain = new GrainOwner(service, named, StoredKinds.Journals).ListPossibleTypes()
            .Where(type => Classes.FindClass(type) is not null)
            .Select(type => GrainId.Create(type, $"{named}"[($"{type}".Length + 1)..])).FirstOrDefault(named);
        var found = Classes.CheckTarget(service, grain, "durable collections");
        if (absence is not null)
        {
            found.Add(new(FindingKind.Unclaimed, "", "", $"It has durable collections. {absence}"));
        }
        else if (Classes.FindClass(grain.Type) is { } owner)
        {
            found.AddRange(
                from name in journal?.Collections.Except(_collections.GetOrAdd(owner, CollectionNames.Of)) ?? []
                select new Observation(FindingKind.Unclaimed, "", name,
                    $"{MemberLoss.NameOf(owner)} asks for no collection with this name, so Orleans deletes it."));
            found.Add(journal is null
                ? OtherFormat
                : Observation.NotChecked("The values in its durable collections are not read."));
        }

        tally.Add(grain, found);
    }

    /// <summary>Counts data of this application, and notes that of another one.</summary>
    private bool IsOwn(string service, GrainId grain)
    {
        if (Classes.FindOtherService(service) is { } other)
        {
            tally.Add(grain, [other]);
            return false;
        }

        tally.CountOther();
        return true;
    }

    private string? FindAbsence(string options, string service, string name, string call) => _absences.GetOrAdd(
        (call, service, name), _ => build.FindAbsence(build.FindOptions(options, name), service, name, call));
}

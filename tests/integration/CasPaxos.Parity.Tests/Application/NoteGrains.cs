namespace CasPaxos.Parity.Tests;

[GenerateSerializer]
public sealed class Note
{
    [Id(0)]
    public string? Text { get; set; }
}

/// <summary>What tests need of every grain.</summary>
public interface IResident : IGrain
{
    Task<SiloAddress> WhereAsync();

    Task<Guid> ActivationAsync();

    Task DeactivateAsync();
}

public abstract class Resident : Grain, IResident
{
    private readonly Guid _activation = Guid.NewGuid();

    public Task<SiloAddress> WhereAsync() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public Task<Guid> ActivationAsync() => Task.FromResult(_activation);

    public Task DeactivateAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public interface INote : IResident
{
    Task WriteAsync(string text);

    Task<(bool Exists, string? Text)> ReadAsync();

    Task ClearAsync();
}

public interface INoteGrain : INote, IGrainWithStringKey;

public interface INumberedNoteGrain : INote, IGrainWithIntegerCompoundKey;

public interface IGuidNoteGrain : INote, IGrainWithGuidKey;

public interface IGenericNoteGrain<T> : INote, IGrainWithStringKey;

public abstract class NoteKeeper(IPersistentState<Note> note) : Resident, INote
{
    public Task WriteAsync(string text)
    {
        note.State.Text = text;
        return note.WriteStateAsync();
    }

    public Task<(bool Exists, string? Text)> ReadAsync() => Task.FromResult((note.RecordExists, note.State.Text));

    public Task ClearAsync() => note.ClearStateAsync();
}

public sealed class NoteGrain([PersistentState("note")] IPersistentState<Note> note) : NoteKeeper(note), INoteGrain;

public sealed class NumberedNoteGrain([PersistentState("note")] IPersistentState<Note> note)
    : NoteKeeper(note), INumberedNoteGrain;

public sealed class GuidNoteGrain([PersistentState("note")] IPersistentState<Note> note)
    : NoteKeeper(note), IGuidNoteGrain;

public sealed class GenericNoteGrain<T>([PersistentState("note")] IPersistentState<Note> note)
    : NoteKeeper(note), IGenericNoteGrain<T>;

public interface ILetterGrain : IGrainWithStringKey
{
    Task WriteAndDeactivateAsync(string body, string address);

    Task<(string? Body, string? Address)> ReadAsync();
}

/// <summary>Has two states: one of its base class, and a named one.</summary>
public sealed class LetterGrain([PersistentState("envelope")] IPersistentState<Note> envelope)
    : Grain<Note>, ILetterGrain
{
    public async Task WriteAndDeactivateAsync(string body, string address)
    {
        (State.Text, envelope.State.Text) = (body, address);
        await Task.WhenAll(WriteStateAsync(), envelope.WriteStateAsync());
        DeactivateOnIdle();
    }

    public Task<(string? Body, string? Address)> ReadAsync() => Task.FromResult((State.Text, envelope.State.Text));
}

public interface ITravellerGrain : INote, IGrainWithStringKey
{
    /// <summary>
    /// True if the activation has migrated here with its luggage. Otherwise it sets out for the destination. One that
    /// was only activated there takes the detour first.
    /// </summary>
    Task<bool> TravelAsync(SiloAddress destination, SiloAddress detour);
}

/// <summary>Takes a value along that is only in memory.</summary>
public sealed class TravellerGrain([PersistentState("note")] IPersistentState<Note> note)
    : NoteKeeper(note), ITravellerGrain, IGrainMigrationParticipant
{
    private string? _luggage;

    public Task<bool> TravelAsync(SiloAddress destination, SiloAddress detour)
    {
        var isThere = destination.Equals(GrainContext.Address.SiloAddress);
        if (isThere && _luggage == $"for {destination}")
        {
            return Task.FromResult(true);
        }

        var next = isThere ? detour : destination;
        _luggage = $"for {next}";
        RequestContext.Set(global::Orleans.Runtime.Placement.IPlacementDirector.PlacementHintKey, next);
        MigrateOnIdle();
        return Task.FromResult(false);
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext) =>
        dehydrationContext.TryAddValue("luggage", _luggage);

    public void OnRehydrate(IRehydrationContext rehydrationContext) =>
        rehydrationContext.TryGetValue("luggage", out _luggage);
}

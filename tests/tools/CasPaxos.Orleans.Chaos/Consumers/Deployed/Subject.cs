namespace Application;

public interface ISubjectGrain : IGrainWithStringKey
{
    /// <summary>Makes one write, but only after so many others and in this build. So a call can be repeated.</summary>
    Task<Reading> StepAsync(int count, int build);
}

[GenerateSerializer]
public sealed record Reading(int Build, int Count, bool IsWhole, int? NewWrites, int Trimmed);

[GenerateSerializer]
public abstract record Event;

[GenerateSerializer]
public sealed record Added(int Amount) : Event;

/// <summary>A state whose class changes. Build 1 fills it once, and each write adds the same amount.</summary>
[GenerateSerializer]
public abstract class Subject
{
    public const int Step = 10;
#if FAULTY
    public const int Build = 2;
#elif NEW
    public const int Build = 3;
#else
    public const int Build = 1;
#endif

    [Id(0)]
    public int Sum { get; set; }

    public virtual void Apply(Added added)
    {
        if (Sum == 0)
        {
            Fill();
        }

        Sum += added.Amount;
        CountWrite();
    }

    public virtual Event NewEvent(int count) => new Added(Step);

    public Reading Read(int count, int trimmed) =>
        new(Build, count, Sum == count * Step && (count == 0 || IsFilled()), NewWrites(), trimmed);

    protected virtual void Fill()
    {
    }

    protected virtual bool IsFilled() => true;

    /// <summary>New builds count their writes in a member that build 1 lacks.</summary>
    protected virtual void CountWrite()
    {
    }

    protected virtual int? NewWrites() => null;
}

public abstract class StateGrain<T> : Grain<T>, ISubjectGrain
    where T : Subject, new()
{
    public async Task<Reading> StepAsync(int count, int build)
    {
        // The next call reads the storage, perhaps with another build. And nothing remains of a failed write.
        DeactivateOnIdle();
        if ((count, build) == (State.Sum / Subject.Step, Subject.Build))
        {
            State.Apply(new Added(Subject.Step));
            await WriteStateAsync();
        }

        return State.Read(State.Sum / Subject.Step, trimmed: 0);
    }
}

public abstract class JournalGrain<T> : JournaledGrain<T, Event>, ISubjectGrain
    where T : Subject, new()
{
    public async Task<Reading> StepAsync(int count, int build)
    {
        await RefreshNow();
        if ((count, build) == (Version, Subject.Build))
        {
            await RaiseConditionalEvent(State.NewEvent(count));
        }

        if (count % 3 == 0)
        {
            DeactivateOnIdle();
        }

        try
        {
            await RetrieveConfirmedEvents(0, Math.Min(Version, 1));
            return State.Read(Version, trimmed: 0);
        }
        catch (EventsTrimmedException trimmed)
        {
            return State.Read(Version, trimmed.FirstVersion);
        }
    }
}

namespace Application;

/// <summary>Build 2 changes the kind of its key, and handles no reminders. Nobody calls it in that build.</summary>
#if FAULTY
public interface IVisitorGrain : IGrainWithGuidKey
#else
public interface IVisitorGrain : IGrainWithIntegerKey
#endif
{
    Task VisitAsync();
}

#if FAULTY
public sealed class VisitorGrain : Grain<List<string>>, IVisitorGrain
#else
public sealed class VisitorGrain : Grain<List<string>>, IVisitorGrain, IRemindable
#endif
{
    public async Task VisitAsync()
    {
        State.Add("visit");
        await WriteStateAsync();
        await this.RegisterOrUpdateReminder("invite", TimeSpan.FromDays(1), TimeSpan.FromDays(1));
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

/// <summary>A grain class that stops the start. It is private, so that Orleans does not find it by itself.</summary>
public static class Unstartable
{
    public static Type Class => typeof(VersionedJournal);

    private sealed class VersionedJournal : JournaledGrain<InvoiceV2, Event>;
}

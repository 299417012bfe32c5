namespace Store;

/// <summary>What a request does. Each stores its own number, by which the audit finds it again.</summary>
internal enum Kind
{
    /// <summary>Writes one of a hundred active grains.</summary>
    Order,

    /// <summary>Writes a new grain in a <c>TransactionScope</c>, and another in a scope that is undone.</summary>
    Invoice,

    /// <summary>Changes a new grain, which deactivates at once, and writes only then.</summary>
    Draft,

    /// <summary>Writes two accounts in a transaction.</summary>
    Transfer,

    /// <summary>Publishes an event, which a grain of the worker silo stores.</summary>
    Shipment,

    /// <summary>Registers a reminder, whose first tick writes its grain.</summary>
    Reminder,

    /// <summary>Writes a grain of the worker silo.</summary>
    Job,

    /// <summary>Starts two busy timers in a transactional grain, which writes when it deactivates.</summary>
    Poller,

    /// <summary>Changes 50 kB in a new grain on the silo of the request, which writes when it deactivates.</summary>
    Picture,

    /// <summary>Writes 1 kB in a new grain, which then deactivates.</summary>
    Visit,

    /// <summary>Activates and writes a stored grain of 9 kB. Every second request first does so with another.</summary>
    Document,

    /// <summary>Registers one of the ten reminders of a grain for a given time.</summary>
    Alarm,

    /// <summary>Publishes an event of 100 kB.</summary>
    Parcel,

    /// <summary>Writes 9 kB in one of a thousand active grains.</summary>
    Page,

    /// <summary>Activates a new grain only to read it. It is the one request that stores nothing.</summary>
    Look,
}

/// <summary>The answer to the requests with consecutive numbers.</summary>
/// <param name="Silos">For each, the silo on which its grain was; -1 if the request has failed.</param>
/// <param name="Failure">One of the errors.</param>
internal sealed record Answer(int[] Silos, string? Failure)
{
    /// <summary>The number of grains that <see cref="Kind.Document"/> uses.</summary>
    public const int Documents = 4000;

    public static readonly TimeSpan ReminderPeriod = TimeSpan.FromMinutes(3);
}

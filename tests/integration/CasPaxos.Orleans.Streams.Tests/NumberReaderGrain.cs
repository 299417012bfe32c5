using System.Collections.Concurrent;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Streams.Tests;

public interface INumberReaderGrain : IGrainWithStringKey
{
    /// <summary>Deactivates. The next activation resumes from the token of this number.</summary>
    Task ResumeAfterAsync(int number);
}

/// <summary>An implicit subscriber. What it receives outlives its silo, but its token does not.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class NumberReaderGrain : Grain, INumberReaderGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "numbers";

    private static readonly ConcurrentDictionary<string, Inbox<int>> Inboxes = [];
    private static readonly ConcurrentDictionary<string, StreamSequenceToken> Tokens = [];

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>()
        .ResumeAsync(InboxOf(handleFactory.StreamId), Tokens.GetValueOrDefault(this.GetPrimaryKeyString()));

    public Task ResumeAfterAsync(int number)
    {
        Tokens[this.GetPrimaryKeyString()] = Inboxes[this.GetPrimaryKeyString()].TokenOf(number);
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    internal static Inbox<int> InboxOf(StreamId stream) => Inboxes.GetOrAdd(stream.GetKeyAsString(), static _ => new());
}

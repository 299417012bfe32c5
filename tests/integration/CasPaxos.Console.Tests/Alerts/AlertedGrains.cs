#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using Microsoft.EntityFrameworkCore;
using Orleans.DurableJobs;
using Orleans.Placement;

namespace CasPaxos.Console.Tests.Alerts;

public interface IPostcardGrain : IGrainWithStringKey
{
    Task SendAsync(string city);
}

[GenerateSerializer]
public sealed record Postcard(string City);

/// <summary>Its durable jobs always fail.</summary>
[PreferLocalPlacement]
public sealed class PostcardGrain([PersistentState("postcard")] IPersistentState<Postcard> postcard)
    : Grain, IPostcardGrain, IDurableJobHandler
{
    public Task SendAsync(string city)
    {
        postcard.State = new(city);
        return postcard.WriteStateAsync();
    }

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        throw new IOException("The printer is on fire.");
}

public sealed record PostcardRow(string Id, string City);

public sealed class PostcardDb(DbContextOptions<PostcardDb> options) : DbContext(options)
{
    public DbSet<PostcardRow> Postcards => Set<PostcardRow>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(PostcardRow));
}

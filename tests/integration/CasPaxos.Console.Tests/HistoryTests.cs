using CasPaxos.Registers.Membership;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>The changes of the members on the page of the cluster.</summary>
[Collection(nameof(ConsoleCluster))]
public sealed class HistoryTests(ConsoleCluster cluster)
{
    [Fact]
    public async Task The_reason_of_an_operator_is_shown_as_it_was_typed()
    {
        const string Reason = "the team asked for a slot";
        var members = cluster.Get<IRegisterCluster>();
        using var http = new HttpClient { BaseAddress = cluster.Silos.HttpUrls[0] };
        http.DefaultRequestHeaders.Add("Origin", $"http://{http.BaseAddress.Authority}");
        using var form = new FormUrlEncodedContent([new("token", ConsoleCluster.Admin)]);
        using var signedIn = await http.PostAsync("console/sign-in", form);
        signedIn.EnsureSuccessStatusCode();

        await members.BeginAsync(new MemberChange { By = "the historian", Reason = Reason });
        await Eventually.ReachedAsync(() => members.ReadAsync(), static now => now.Change is null);

        var page = await Eventually.ReachedAsync(
            () => http.GetStringAsync("console/cluster"),
            static text => text.Contains("the historian", StringComparison.Ordinal));
        Assert.Contains(Reason, page, StringComparison.Ordinal);
    }
}

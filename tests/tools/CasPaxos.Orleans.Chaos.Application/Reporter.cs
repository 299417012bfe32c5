namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Lets grains tell the campaign what they see. No fault of the silos can lose or reorder that.</summary>
public sealed class Reporter(Uri campaign) : IDisposable
{
    /// <summary>The answer that makes a consumer throw.</summary>
    public const string Throw = "throw";

    /// <summary>The answer that makes a consumer throw and deactivate.</summary>
    public const string Leave = "leave";

    /// <summary>The answer that makes a consumer take its time.</summary>
    public const string Linger = "linger";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = campaign };

    /// <returns>The campaign's answer, which is usually empty.</returns>
    public async Task<string> TellAsync(string workload, string text)
    {
        using var content = new StringContent(text);
        using var answer = await _http.PostAsync(new Uri(workload, UriKind.Relative), content);
        return await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    public void Dispose() => _http.Dispose();
}

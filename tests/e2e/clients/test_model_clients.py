"""The clients of OpenAI, OpenAI's agents, Ollama and Cohere, unmodified, on the default models.

The default language model is too small to choose a tool well. So these tests force the calls where
the API can, and leave it only choices that a schema allows."""

import asyncio
import json
import math
from typing import Literal

import agents
import cohere
import ollama
import openai
import pydantic
import pytest
from shoald import scaled

ASK = "What is the weather in Oslo?"
ASKED = [{"role": "system", "content": "Be brief."}, {"role": "user", "content": ASK}]
CITIES = ("Oslo", "Lima")
WEATHER = {"name": "weather", "description": "Tells the weather in a city.", "parameters": {
    "type": "object", "properties": {"city": {"enum": list(CITIES)}}, "required": ["city"],
    "additionalProperties": False}}
TOOLS = [{"type": "function", "function": WEATHER}]
QUERY = "How many people live in Berlin?"
DOCUMENTS = ["Rye bread needs a sourdough starter.", "Berlin has 3.7 million inhabitants.",
             "Berlin is known for its museums."]

# Otherwise the agents send what they did to OpenAI.
agents.set_tracing_disabled(True)


class Place(pydantic.BaseModel):
    city: Literal["Oslo", "Lima"]
    is_cold: bool


@pytest.fixture(scope="module")
def url(model_server):
    return f"http://{model_server.http}"


@pytest.fixture(scope="module")
def model(model_server):
    return model_server.names["generator"]


def openai_at(url, kind=openai.OpenAI):
    """The client checks each reply against OpenAI's own types."""
    return kind(base_url=f"{url}/v1", api_key="test", max_retries=0, timeout=scaled(300),
                _strict_response_validation=True)


@pytest.fixture(scope="module")
def ai(url):
    return openai_at(url)


# --- OpenAI: chats and completions


def test_a_tool_is_called_and_its_result_is_read(ai, model):
    asked = {"model": model, "tools": TOOLS, "temperature": 0, "parallel_tool_calls": False}
    choice = ai.chat.completions.create(messages=ASKED, tool_choice="required", **asked).choices[0]
    (call,) = choice.message.tool_calls
    assert choice.finish_reason == "tool_calls" and call.function.name == "weather"
    assert json.loads(call.function.arguments)["city"] in CITIES
    result = {"role": "tool", "tool_call_id": call.id, "content": "It snows."}
    answer = ai.chat.completions.create(messages=[*ASKED, choice.message, result], max_tokens=8,
                                        tool_choice="none", **asked)
    assert answer.choices[0].message.content and not answer.choices[0].message.tool_calls


def test_the_client_puts_a_streamed_call_together(ai, model):
    with ai.chat.completions.stream(
            model=model, messages=ASKED, tools=[openai.pydantic_function_tool(Place)],
            tool_choice={"type": "function", "function": {"name": "Place"}}) as stream:
        kinds = {event.type for event in stream}
        (call,) = stream.get_final_completion().choices[0].message.tool_calls
    assert "tool_calls.function.arguments.delta" in kinds
    assert isinstance(call.function.parsed_arguments, Place)


def test_each_of_n_answers_fits_the_schema(ai, model):
    answer = ai.chat.completions.parse(model=model, messages=ASKED, response_format=Place, n=2,
                                       temperature=1)
    assert [(c.index, type(c.message.parsed)) for c in answer.choices] == [(0, Place), (1, Place)]


def test_logprobs_spell_the_text_and_a_second_turn_is_cached(ai, model):
    asked = {"model": model, "max_tokens": 4, "temperature": 0}
    first = ai.chat.completions.create(messages=ASKED, logprobs=True, top_logprobs=2, **asked)
    tokens = first.choices[0].logprobs.content
    assert b"".join(bytes(t.bytes) for t in tokens).decode() == first.choices[0].message.content
    for t in tokens:
        best, second = t.top_logprobs
        assert best.token == t.token and 0 >= best.logprob >= second.logprob
    more = [*ASKED, first.choices[0].message, {"role": "user", "content": "And in Lima?"}]
    usage = ai.chat.completions.create(messages=more, **asked).usage
    assert 0 < usage.prompt_tokens_details.cached_tokens < usage.prompt_tokens


def test_prompts_are_completed_whole_and_streamed(ai, url, model):
    asked = {"model": model, "prompt": ["one, two, three,", "Monday, Tuesday,"], "max_tokens": 2,
             "temperature": 0, "logprobs": 1}
    whole = ai.completions.create(**asked)
    assert "four" in whole.choices[0].text and "Wednesday" in whole.choices[1].text
    assert "".join(whole.choices[0].logprobs.tokens) == whole.choices[0].text
    # OpenAI's type has no chunk without a finish, though OpenAI sends such chunks too.
    lenient = openai.OpenAI(base_url=f"{url}/v1", api_key="test")
    parts = [chunk.choices[0] for chunk in lenient.completions.create(stream=True, **asked)]
    assert ["".join(p.text for p in parts if p.index == i) for i in (0, 1)] == [
        c.text for c in whole.choices]


def test_biases_and_penalties_change_the_text(ai, model):
    asked = {"model": model, "prompt": "one, two, three,", "max_tokens": 6, "temperature": 0}
    forced = ai.completions.create(logit_bias={"1000": 100}, logprobs=0, **asked).choices[0]
    assert len(set(forced.logprobs.tokens)) == 1
    plain, penalised = (ai.completions.create(**asked | {"max_tokens": 12}, frequency_penalty=p)
                        .choices[0].text for p in (0, 2))
    assert penalised.count(",") < plain.count(",")


# --- OpenAI: responses and agents


def test_a_response_streams_what_it_says_whole(ai, model):
    asked = {"model": model, "instructions": "Be brief.", "input": ASK, "max_output_tokens": 6,
             "temperature": 0}
    whole = ai.responses.create(**asked)
    assert whole.output_text and whole.usage.output_tokens <= 6
    events = list(ai.responses.create(stream=True, **asked))
    assert [e.sequence_number for e in events] == list(range(len(events)))
    deltas = [e.delta for e in events if e.type == "response.output_text.delta"]
    assert "".join(deltas) == events[-1].response.output_text == whole.output_text


def test_a_response_fits_its_format(ai, model):
    with ai.responses.stream(model=model, input=ASKED, text_format=Place) as stream:
        assert isinstance(stream.get_final_response().output_parsed, Place)


def test_a_stored_response_is_continued(ai, model):
    first = ai.responses.create(model=model, input="My name is Ada.", max_output_tokens=16)
    second = ai.responses.create(model=model, input="What is my name?", temperature=0,
                                 max_output_tokens=16, previous_response_id=first.id)
    assert "Ada" in second.output_text


@pytest.fixture(scope="module")
def store(ai):
    made = ai.vector_stores.create(name="harbour").id
    for file in [("ferry.txt", b"The ferry leaves the north pier at seven."),
                 ("bread.txt", DOCUMENTS[0].encode())]:
        added = ai.vector_stores.files.upload_and_poll(vector_store_id=made, file=file)
        assert added.status == "completed"
    return made


def test_a_small_model_answers_from_files_beside_a_function(ai, model, store):
    tools = [{"type": "file_search", "vector_store_ids": [store]},
             {"type": "function", "strict": False, **WEATHER}]
    for question, kind in [("Where does the ferry leave?", "message"), (ASK, "function_call")]:
        response = ai.responses.create(model=model, input=question, tools=tools, temperature=0)
        assert response.output[-1].type == kind


@pytest.mark.parametrize("streams", [False, True])
def test_an_agent_searches_files_and_cites_them(url, model, store, streams):
    client = openai_at(url, openai.AsyncOpenAI)
    agent = agents.Agent(
        name="guide", instructions="Be brief.", model=agents.OpenAIResponsesModel(model, client),
        tools=[agents.FileSearchTool(vector_store_ids=[store], include_search_results=True)],
        model_settings=agents.ModelSettings(temperature=0))

    async def run():
        async with client:
            if not streams:
                return await agents.Runner.run(agent, "When does the ferry leave?")
            result = agents.Runner.run_streamed(agent, "When does the ferry leave?")
            assert [event async for event in result.stream_events()]
            return result

    result = asyncio.run(run())
    search, message = (item.raw_item for item in result.new_items)
    assert "seven" in result.final_output
    assert search.results[0].filename == message.content[0].annotations[0].filename == "ferry.txt"


@pytest.mark.parametrize("streams", [False, True])
@pytest.mark.parametrize("api", [agents.OpenAIResponsesModel, agents.OpenAIChatCompletionsModel])
def test_an_agent_calls_its_tool_and_gives_a_typed_result(url, model, api, streams):
    calls = []

    @agents.function_tool
    def weather(city: Literal["Oslo", "Lima"]) -> str:
        """Tells the weather in a city."""
        calls.append(city)
        return "It snows."

    client = openai_at(url, openai.AsyncOpenAI)
    agent = agents.Agent(
        name="forecaster", instructions="Be brief.", tools=[weather], output_type=Place,
        model=api(model, client),
        model_settings=agents.ModelSettings(tool_choice="required", parallel_tool_calls=False,
                                            temperature=0))

    async def run():
        async with client:
            if not streams:
                return await agents.Runner.run(agent, ASK, max_turns=2)
            result = agents.Runner.run_streamed(agent, ASK, max_turns=2)
            assert [event async for event in result.stream_events()]
            return result

    result = asyncio.run(run())
    assert len(calls) == 1 and calls[0] in CITIES
    assert isinstance(result.final_output, Place)


# --- Ollama


@pytest.fixture(scope="module")
def llama(url):
    return ollama.Client(host=url, timeout=scaled(300))


def test_ollama_lists_and_shows_the_models(llama, model_server, model):
    names = [m.model for m in llama.list().models]
    assert names[:2] == [f"{model}:latest", f"{model_server.names['embedder']}:latest"]
    assert names == [f"{m['id']}:latest" for m in model_server.ok("GET", "/v1/models")["data"]
                     if m["kind"] in ("generator", "embedder", "collection")]
    shown = llama.show(names[0])
    assert "completion" in shown.capabilities and shown.modelinfo["shoal.context_length"] > 1000
    assert llama.generate(names[0]).done_reason == "load"
    assert names[0] in [m.model for m in llama.ps().models]
    with pytest.raises(ollama.ResponseError, match="does not exist") as refused:
        llama.chat("nobody", ASKED)
    assert refused.value.status_code == 404


def test_ollama_streams_what_it_says_whole(llama, model):
    options = ollama.Options(temperature=0, num_predict=6, num_ctx=2048)
    whole = llama.chat(model, ASKED, options=options, logprobs=True)
    assert whole.done and whole.eval_count == len(whole.logprobs) <= 6
    lines = list(llama.chat(model, ASKED, options=options, stream=True))
    assert "".join(line.message.content for line in lines) == whole.message.content
    assert [line.done for line in lines] == [False] * (len(lines) - 1) + [True]
    generated = llama.generate(model, ASK, system="Be brief.", options=options, stream=True)
    assert "".join(line.response for line in generated) == whole.message.content
    assert "four" in llama.generate(model, "one, two, three,", raw=True, options=options).response


def test_ollama_gets_json_by_a_schema(llama, model):
    answer = llama.chat(model, ASKED, format=Place.model_json_schema())
    assert Place.model_validate_json(answer.message.content).city in CITIES


@pytest.mark.parametrize("stream", [False, True])
def test_ollama_gets_a_call_and_answers_with_its_result(llama, model, stream):
    asked = {"model": model, "tools": TOOLS, "options": {"temperature": 0, "num_predict": 48}}
    messages = [ASKED[1]]
    answer = llama.chat(messages=messages, stream=stream, **asked)
    (said,) = [line.message for line in (answer if stream else [answer]) if line.message.tool_calls]
    (call,) = said.tool_calls
    assert call.function.name == "weather" and call.function.arguments["city"] in CITIES
    messages += [said, {"role": "tool", "tool_name": "weather", "content": "It snows."}]
    assert "snow" in llama.chat(messages=messages, **asked).message.content


def test_ollama_embeds_as_openai_does(llama, ai, model_server):
    embedder = model_server.names["embedder"]
    wanted = [d.embedding for d in ai.embeddings.create(model=embedder, input=DOCUMENTS,
                                                        encoding_format="float").data]
    assert llama.embed(f"{embedder}:latest", DOCUMENTS).embeddings == wanted
    one = llama.embeddings(embedder, DOCUMENTS[0]).embedding
    assert math.fsum(a * b for a, b in zip(one, wanted[0], strict=True)) > 0.999


# --- Cohere


def test_cohere_reranks_in_both_versions(url, model_server):
    asked = {"model": model_server.names["reranker"], "query": QUERY, "top_n": 2}
    second = cohere.ClientV2("test", base_url=url).rerank(documents=DOCUMENTS, **asked).results
    assert [r.index for r in second] == [1, 2]
    assert 1 >= second[0].relevance_score > 0.5 > second[1].relevance_score >= 0
    first = cohere.Client("test", base_url=url).rerank(
        documents=[{"text": text} for text in DOCUMENTS], return_documents=True, **asked).results
    assert [r.document.text for r in first] == DOCUMENTS[1:]
    with pytest.raises(cohere.NotFoundError):
        cohere.ClientV2("test", base_url=url).rerank(model="nobody", query=QUERY, documents=["a"])
